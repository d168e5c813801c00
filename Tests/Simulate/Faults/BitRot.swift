import EtcdBase
import EtcdDisk
import EtcdMemoryStore
import EtcdPlatform
import EtcdWAL
import EtcdWire

/// A bit of a file flips, or a block of it reads as zeros. What a member would find is tried on a copy of its disk: it
/// may refuse to start, or see exactly what was written, and nothing else.
struct BitRot {
  let host: MemberHost

  func strike() -> Bool {
    guard host.replica != nil, host.machine.drive.syncsInProgress == 0, host.process?.disk.hasFailed == false
    else { return false }
    guard let expected = read(host.machine.drive.content.copy()) else {
      finding("\(host.name) cannot read its own log")
    }
    for _ in 0..<8 { flipBit(of: host.machine.drive.content.copy(), expecting: expected) }
    return true
  }

  private func flipBit(of disk: DiskContent, expecting expected: Found) {
    guard let file = chance.pick(disk.files(suffix: ".wal") + disk.files(suffix: ".snap")) else { return }
    let place = spoil(&file.inode.content, isLog: file.path.hasSuffix(".wal"))
    if let found = read(disk) {
      // A snapshot that cannot be read gives way to an older one, with more of the log behind it.
      let behind = found.entries.drop { $0.index <= expected.snapshot }
      let reaches = (found.entries.last?.index ?? found.snapshot) >= expected.snapshot
      expect(
        behind == expected.entries[...] && found.state == expected.state && found.snapshot <= expected.snapshot
          && reaches,
        "\(host.name): after damage to \(file.path) at \(place) the log reads differently, and nobody notices: "
          + "snapshot \(found.snapshot), \(found.entries.count) entries, \(found.state), not \(expected.snapshot), "
          + "\(expected.entries.count) entries, \(expected.state)")
    }
  }

  private func spoil(_ bytes: inout Bytes, isLog: Bool) -> Int {
    // Somewhere in what was written, not in the room behind it.
    let end = (bytes.lastIndex { $0 != 0 } ?? 0) + 1
    // No checksum covers the length before each record, which is padded to eight bytes.
    let lengths = sequence(first: 0) { [bytes] in
      let next = $0 + 8 + (bytes[$0..<$0 + 4].reversed().reduce(0) { $0 << 8 | Int($1) } + 7) / 8 * 8
      return next + 8 <= end ? next : nil
    }
    let place =
      isLog && end > 8 && chance.oneIn(2)
      ? (chance.pick(Array(lengths)) ?? 0) + chance.below(3) : chance.below(end)
    bytes[place] ^= 1 << UInt8(chance.below(8))
    return place
  }

  private struct Found {
    var entries: [Entry]
    var state: HardState
    var snapshot: UInt64
  }

  private func read(_ disk: DiskContent) -> Found? {
    let process = MemoryDisk(disk)
    let directory = host.directory
    let snapshots = SnapStore(process, directory: directory.snap)
    let newest: RaftSnapshot?
    do throws(WALError) { newest = try snapshots.newest(knownToLogIn: directory.wal) } catch { return nil }
    let position = newest?.metadata ?? SnapshotMetadata()
    var options = WALOptions()
    options.segmentBytes = world.plan.knobs[.walSegmentBytes] ?? options.segmentBytes
    guard
      let (wal, contents) = try? WAL.open(
        process, in: directory.wal, at: WALSnapshot(index: position.index, term: position.term),
        options: options)
    else { return nil }
    try? wal.close()
    // A start stops where the log ends before what it says is committed (`Raft.Node`).
    if contents.state.commit > contents.entries.last?.index ?? position.index { return nil }
    return Found(entries: contents.entries, state: contents.state, snapshot: position.index)
  }
}
