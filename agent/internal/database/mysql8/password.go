package mysql8

import (
	"crypto/rand"
	"fmt"

	"github.com/zerokeeper/zero/transport/accounts"
)

const (
	saltLength  = 20
	hashRounds  = 5000
	maxPassword = 256 // bytes; caching_sha2_password refuses a longer one at the login
)

// passwordHash returns what the server stores for caching_sha2_password, with a new salt.
func passwordHash(password string) string { return saltedHash(password, rand.Text()[:saltLength]) }

func saltedHash(password, salt string) string {
	return accounts.HashSHA2(password, fmt.Sprintf("$A$%03X$%s", hashRounds/1000, salt))
}
