import EtcdBase
import EtcdHTTP
import EtcdTransport

/// A fair queue of password tasks: the next task is the one whose sources had the fewest tasks lately.
///
/// An attacker may guess passwords over one connection or many, for one user or many. So each task counts for its connection, its
/// address and its user. An honest sign-in shares few of these with the guesses: behind a proxy it has its own user, and against
/// many connections it has its own address or user.
///
/// The queue is long, so that a crowd can sign in at once. But each user has one password: many different ones for a user are guesses, and
/// few of them may wait.
struct PasswordQueue<Task> {
  /// Tasks of one source that wait, and that began lately. A class, so that a search of the queue hashes nothing.
  private final class Load {
    var waiting: Int = 0
    var begun: Int = 0
  }

  private struct Waiting {
    var task: Task
    var sources: [PasswordSource]
    var loads: [Load]

    var load: Int { loads.reduce(0) { $0 + $1.waiting + $1.begun } }
  }

  private let limit: Int
  /// In order of arrival.
  private var waiting: [Waiting] = []
  private var loads: [PasswordSource: Load] = [:]
  private var begunSinceDecay = 0

  init(limit: Int) { self.limit = limit }

  /// Adds a task. If too many wait in all or for its user, removes and returns one of them. That is the newest task of the busiest sources,
  /// and may be the new one.
  mutating func add(_ task: Task, from sources: [PasswordSource]) -> Task? {
    let own: [Load] = sources.map { source in
      let load: Load = loads[source] ?? Load()
      loads[source] = load
      load.waiting += 1
      return load
    }
    waiting.append(Waiting(task: task, sources: sources, loads: own))
    let guessed: Load? = zip(sources, own).first {
      $0.isUser && $1.waiting > Limits.Auth.waitingPasswordsPerUser
    }?.1
    guard guessed != nil || waiting.count > limit else { return nil }
    let places: [Int] = waiting.indices.filter {
      guessed == nil || waiting[$0].loads.contains { $0 === guessed }
    }
    return places.reversed().max { waiting[$0].load < waiting[$1].load }.map { remove($0) }
  }

  /// Removes the task that should begin now.
  mutating func next() -> Task? {
    guard let lightest = waiting.indices.min(by: { waiting[$0].load < waiting[$1].load }) else { return nil }
    for load in waiting[lightest].loads { load.begun += 1 }
    let chosen: Task = remove(lightest)
    begunSinceDecay += 1
    if begunSinceDecay >= Limits.Auth.rememberedPasswordChecks { decay() }
    return chosen
  }

  /// Removes and returns the tasks that nobody waits for.
  mutating func removeAll(where isCancelled: (Task) -> Bool) -> [Task] {
    waiting.indices.reversed().filter { isCancelled(waiting[$0].task) }.map { remove($0) }
  }

  private mutating func remove(_ place: Int) -> Task {
    let removed = waiting.remove(at: place)
    for (source, load) in zip(removed.sources, removed.loads) {
      load.waiting -= 1
      if load.waiting == 0, load.begun == 0 { loads[source] = nil }
    }
    return removed.task
  }

  /// Halves the weight of old tasks, until their source is forgotten.
  private mutating func decay() {
    begunSinceDecay = 0
    for load in loads.values { load.begun /= 2 }
    loads = loads.filter { $0.value.waiting > 0 || $0.value.begun > 0 }
  }
}

/// The client or user that a password task counts for.
package enum PasswordSource: Hashable {
  case connection(ObjectIdentifier)
  case address(String)
  case user(String)
  /// All names that no user has, counted together, since their number is unlimited.
  case unknownUser
  /// A user whose token is to be signed. The password was correct, so the limit on guesses does not apply.
  case tokenOwner(String)

  var isUser: Bool {
    switch self {
    case .user, .unknownUser: true
    case .connection, .address, .tokenOwner: false
    }
  }
}

extension [PasswordSource] {
  /// The sources of a password to check. `user` is the user that the request names; nil for an unknown name.
  package static func client(of exchange: Exchange, user: String?) -> [PasswordSource] {
    [user.map { .user($0) } ?? .unknownUser] + client(of: exchange)
  }

  /// The sources of a new password to hash.
  static func client(of exchange: Exchange) -> [PasswordSource] {
    guard let connection = exchange.connection else { return [] }
    let own: PasswordSource = .connection(ObjectIdentifier(connection))
    guard let owner = connection.owner as? Connection else { return [own] }
    return [own, .address(owner.clientAddress)]
  }
}
