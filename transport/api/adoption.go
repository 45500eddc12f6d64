package api

// AdoptionSecretSuffix follows a host group's name in a secret that exists from its adoption until its failover is armed.
// Only the time of its creation counts.
const AdoptionSecretSuffix = ".adoption"
