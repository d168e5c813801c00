// Times: what is known about when log entries were committed, and which state a point in time therefore had.
//
// `CommitTimes` holds the evidence of one member or of several. Backups and the journal fill it. The module is pure, and may import Base.
