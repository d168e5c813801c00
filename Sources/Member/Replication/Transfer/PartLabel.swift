import EtcdHTTP
import EtcdPlatform

/// Identifies a part of a store stream in the headers of a request.
struct PartLabel {
  var transfer: String = String(System.random(in: 0...UInt64.max), radix: 16)
  var number: Int = 0

  func add(to headers: inout HeaderList) {
    headers.add(TransferProtocol.idHeader, transfer)
    headers.add(TransferProtocol.numberHeader, String(number))
  }
}

extension PartLabel {
  init?(_ headers: HeaderList) {
    guard let transfer = headers[TransferProtocol.idHeader],
      let number = headers[TransferProtocol.numberHeader].flatMap({ Int($0) })
    else { return nil }
    self.init(transfer: transfer, number: number)
  }
}

extension HeaderList {
  /// The size that the sender of a store stream announces.
  var storeBytes: Int64? {
    self[TransferProtocol.sizeHeader].flatMap { Int64($0) }.flatMap { $0 > 0 ? $0 : nil }
  }
}
