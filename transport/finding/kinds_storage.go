package finding

// ArchiveVersions is about an agent's bucket. The subject is the address of that agent's server.
var ArchiveVersions = note("archive-versions", "Give the bucket a lifecycle rule that expires old versions, and let the agent read the rules.")
