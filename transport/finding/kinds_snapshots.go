package finding

// SnapshotOverdue is about an agent that cannot store a due snapshot of the keepers. The subject is its server's address.
var SnapshotOverdue = warning("snapshot-overdue", "Repair the backup repository, or fix the quoted error. Meanwhile keep a file of `zeroctl snapshot save` elsewhere.")
