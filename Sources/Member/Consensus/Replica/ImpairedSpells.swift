/// How long each member's latest impairment has lasted, in ticks.
///
/// A disk that needs a little more than the election timeout for each fsync makes its member alternate between fit and unfit. If all
/// members have such disks, a leader would otherwise keep handing over to one that merely is at another point of that cycle.
struct ImpairedSpells {
  private var spells: [UInt64: (length: Int, age: Int)] = [:]

  /// Call it for each member at every tick. A spell is forgotten `memory` ticks after its end.
  mutating func note(_ member: UInt64, isImpaired: Bool, memory: Int) {
    if isImpaired {
      spells[member] = (spells[member].map { $0.age == 0 ? $0.length + 1 : 1 } ?? 1, 0)
    } else if let spell = spells[member] {
      spells[member] = spell.age < memory ? (spell.length, spell.age + 1) : nil
    }
  }

  /// Equal disks have spells that differ by a tick or two, so the difference must be clear.
  func isBetterOff(_ member: UInt64, than other: UInt64) -> Bool {
    spells[member].map { 2 * $0.length + 2 < spells[other]?.length ?? 0 } ?? true
  }
}
