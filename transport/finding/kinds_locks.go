package finding

// LockQueue is about sessions that wait for one holder of a lock for long. The subject is the server's address.
var LockQueue = warning("lock-queue", "Let the holder finish, or end its session, which rolls back its transaction.")
