import EtcdEvent
import EtcdTLS
import Glibc

/// The reason why an endpoint cannot be used.
package struct EndpointFailure: Error, Equatable, Sendable {
  package enum Cause: Equatable, Sendable {
    /// No process listens at the address. A member may be about to start.
    case refused
    /// No reply, or no route.
    case unreachable
    /// No address is known for the host.
    case unknownHost
    /// It is not written as `host:port`.
    case malformed
    case tls(TLSError.Cause)
    /// The server's certificate is from the CA of a join secret that this client does not trust.
    case unknownSecret
    /// The port expects TLS, but this client does not use it.
    case wantsTLS
    /// The port does not use gRPC.
    case notGRPC
    /// The member is waiting, starting or repairing.
    case notServing
    /// The port accepts connections and sends nothing.
    case silent
    /// The server closed the connection without sending anything.
    case hungUp
    /// The member replies, but knows no leader.
    case noLeader
    /// The request carried no user, because no password was given for it.
    case noPassword
    case other
  }

  /// As it was written.
  package var endpoint: String
  package var cause: Cause
  /// grpc's error text, which tools search for.
  package var reason: String
  /// The client has a certificate or a CA file.
  package var usesTLSFiles: Bool = false

  package init(endpoint: String, cause: Cause, reason: String) {
    self.endpoint = endpoint
    self.cause = cause
    self.reason = reason
  }

  /// Waiting cannot fix this: a person must change the endpoint, a certificate or a flag.
  package var isLasting: Bool {
    switch cause {
    case .malformed, .unknownSecret, .wantsTLS, .notGRPC, .noPassword: true
    case .tls(let cause): cause != .other
    case .refused, .unreachable, .unknownHost, .silent, .hungUp, .notServing, .noLeader, .other: false
    }
  }
}

extension EndpointFailure.Cause {
  init(_ error: EventError) {
    switch error.errno {
    // A unix socket is missing until its member has started.
    case ECONNREFUSED, ENOENT: self = .refused
    case ETIMEDOUT, EHOSTUNREACH, ENETUNREACH, EHOSTDOWN: self = .unreachable
    default: self = .other
    }
  }
}

/// Probes an endpoint that closed the connection: with TLS if it was tried without, and the other way round. Go's ports close the
/// connection silently on the wrong scheme, so only a probe can distinguish a wrong scheme from a member that is stopping.
final class SchemeProbe: ChannelOwner {
  private var channel: Channel?
  private let done: (Bool) -> Void

  /// Calls `done` once: true if the endpoint responds this way.
  init(_ other: Channel, _ loop: EventLoop, _ resolver: Resolver, _ done: @escaping (Bool) -> Void) {
    self.done = done
    var settings = TLSSettings()
    settings.insecureSkipVerify = true
    settings.protocols = ["h2"]
    let tls = other.isSecure ? nil : try? TLSContext(.client, settings)
    channel = Channel(0, other.endpoint, loop, resolver, tls: tls, owner: self)
    channel?.connect()
  }

  func channelReady(_ channel: Channel) { end(true) }
  func channelEnded(_ channel: Channel, wasReady: Bool, reason: String) { end(channel.didMeetTLS) }

  private func end(_ responds: Bool) {
    channel.take()?.close()
    done(responds)
  }
}
