package accounts

import "crypto/rand"

const (
	lowerCase = "abcdefghijklmnopqrstuvwxyz"
	upperCase = "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
)

// NewPassword returns a password with over 128 random bits that the servers' password plugins accept. It has at least four each of
// upper-case letters, lower-case letters, digits and other characters, and needs no escaping in SQL, a URL or an option file.
// It has 32 characters, because MySQL replicates with no more.
func NewPassword() string {
	classes := map[rune]string{'x': lowerCase + upperCase, 'a': lowerCase, 'A': upperCase, '9': "0123456789", '_': "_-."}
	password := []byte("Zr0_")
	for _, class := range "xxa9Axx_xxa9Axx_xxa9Axx_xx9x" { // validate_password looks up words of four letters or more
		password = append(password, drawAfter(password[len(password)-1], classes[class]))
	}
	return string(password)
}

// drawAfter avoids the neighbours of last in the alphabet, because cracklib refuses a password with several such pairs.
func drawAfter(last byte, class string) byte {
	const toLower = 0x20
	var allowed []byte
	for _, c := range []byte(class) {
		if distance := int(c|toLower) - int(last|toLower); distance != 1 && distance != -1 {
			allowed = append(allowed, c)
		}
	}
	var random [2]byte
	rand.Read(random[:]) // never fails
	return allowed[(int(random[0])<<8|int(random[1]))%len(allowed)]
}
