import EtcdBase
import EtcdJoinSecret
import EtcdTLS

extension TLSContext {
  /// For a client without a certificate. No simulated client verifies its server.
  static let anonymous: TLSContext = client(showing: nil)

  /// For a client with a certificate that the secret in this file has issued.
  static func client(_ holder: ClusterSecrets.Holder, secretPath: String) -> TLSContext {
    guard let material = try? ClusterSecrets(secretFile: secretPath, trustedFile: "").material(for: holder)
    else { finding("\(secretPath) yields no certificate for \(holder)") }
    return client(showing: material)
  }

  private static func client(showing material: TLSSettings.Material?) -> TLSContext {
    var settings = TLSSettings()
    settings.material = material
    settings.insecureSkipVerify = true
    // Without ALPN, the server tells HTTP/2 from HTTP/1.1 by the first bytes.
    settings.protocols = []
    guard let context = try? TLSContext(.client, settings) else { broken("no TLS context for a client") }
    return context
  }
}
