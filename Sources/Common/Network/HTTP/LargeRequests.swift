import EtcdBase

/// Memory that large requests of a connection reserve before they may arrive, so that many at once cannot fill it.
struct LargeRequests {
  private var reservedBytes = 0
  private var holders: [Exchange] = []
  private var waiters: [Exchange] = []

  var hasWaiters: Bool { !waiters.isEmpty }

  mutating func wait(_ exchange: Exchange, for bytes: Int) {
    exchange.memory.reservation.wanted = bytes
    waiters.append(exchange)
  }

  /// Grants reservations, the oldest request first, as far as the limit allows. Returns the requests that may continue.
  mutating func admit(now: Instant) -> [Exchange] {
    var admitted: [Exchange] = []
    var done = 0
    for waiter in waiters {
      if !waiter.isClosed, !waiter.didFinish, waiter.memory.reservation.wanted > 0 {
        guard reserve(waiter, now: now) else { break }
        admitted.append(waiter)
      }
      done += 1
    }
    waiters.removeFirst(done)
    return admitted
  }

  private mutating func reserve(_ exchange: Exchange, now: Instant) -> Bool {
    let count = exchange.memory.reservation.wanted
    if !fits(count) { reclaim(now: now) }
    guard fits(count) else { return false }
    reservedBytes += count
    exchange.memory.reservation = RequestReservation(
      taken: count, since: now, bytesBefore: exchange.receivedBytes)
    holders.append(exchange)
    return true
  }

  /// A request that is larger than the limit may have it alone.
  private func fits(_ count: Int) -> Bool {
    reservedBytes == 0 || reservedBytes + count <= Limits.Connection.largeRequestBytes
  }

  /// Revokes the reservations of requests that hardly use them, so that stalled clients do not hold up others. Such a request may
  /// continue and wait for a new reservation.
  private mutating func reclaim(now: Instant) {
    for holder in holders
    where now - holder.memory.reservation.since >= Limits.Connection.largeRequestCheckInterval {
      let seconds = (now - holder.memory.reservation.since).seconds
      let received = Double(holder.receivedBytes - holder.memory.reservation.bytesBefore)
      if received < seconds * Double(Limits.Connection.largeRequestBytesPerSecond) {
        drop(holder)
      } else {
        holder.memory.reservation.since = now
        holder.memory.reservation.bytesBefore = holder.receivedBytes
      }
    }
  }

  private mutating func drop(_ exchange: Exchange) {
    reservedBytes -= exchange.memory.reservation.taken
    exchange.memory.reservation = RequestReservation()
    holders.removeAll { $0 === exchange }
  }

  /// The request is complete or has ended. True if it had a reservation, which others may get now.
  mutating func release(_ exchange: Exchange) -> Bool {
    exchange.memory.reservation.wanted = 0
    guard exchange.memory.reservation.taken > 0 else { return false }
    drop(exchange)
    return true
  }

  mutating func removeAll() { (holders, waiters) = ([], []) }
}

/// A large request's share of the memory that its connection reserves for such requests.
struct RequestReservation {
  var taken = 0
  /// The time of the last check of its transfer rate, and the bytes received until then.
  var since = Instant(nanoseconds: 0)
  var bytesBefore = 0
  /// The size of the reservation that the request waits for; 0 if it does not wait.
  var wanted = 0
}
