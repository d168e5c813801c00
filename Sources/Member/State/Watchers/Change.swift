import EtcdBase
import EtcdWire

/// One change of one key, as a write transaction made it and watchers receive it.
package struct Change: Sendable {
  package var revision: Revision
  package var isDelete: Bool
  package var isCreate: Bool
  package var key: Bytes
  /// The encoded mvccpb.KeyValue sent to watchers.
  package var record: Bytes

  /// The work of sending it to one watcher, in bytes.
  var cost: Int { record.count + Limits.Watch.eventOverheadBytes }

  package init(revision: Revision, isDelete: Bool, isCreate: Bool, key: Bytes, record: Bytes) {
    self.revision = revision
    self.isDelete = isDelete
    self.isCreate = isCreate
    self.key = key
    self.record = record
  }

  /// The row of a deletion holds only the key, its event the revision too. As etcd 3.4: mvcc/watchable_store.go, kvsToEvents.
  package init(deleting key: Bytes, at revision: Revision) {
    let record: Bytes = KeyValue(key: key, modRevision: revision.main).encoded()
    self.init(revision: revision, isDelete: true, isCreate: false, key: key, record: record)
  }

  init(_ event: KVEvent) {
    let pair: KeyValue = event.kv ?? KeyValue()
    self.init(
      revision: Revision(main: pair.modRevision), isDelete: event.type == .delete,
      isCreate: pair.createRevision == pair.modRevision, key: pair.key, record: pair.encoded())
  }
}
