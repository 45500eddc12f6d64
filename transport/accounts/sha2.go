package accounts

import (
	"bytes"
	"crypto/sha256"
	"strconv"
)

// HashSHA2 returns what a server stores for caching_sha2_password. salt is how that begins, as in Account.Salts. A malformed
// one gives "".
func HashSHA2(password, salt string) string {
	const head = len("$A$005$")
	if len(salt) < head {
		return ""
	}
	thousands, err := strconv.ParseUint(salt[3:head-1], 16, 12)
	if err != nil {
		return ""
	}
	return salt + string(cryptText(shaCrypt([]byte(password), []byte(salt[head:]), int(thousands)*1000)))
}

// shaCrypt is the SHA-256 scheme of crypt(3), without its limit on the salt's length.
func shaCrypt(password, salt []byte, rounds int) []byte {
	sum := func(parts ...[]byte) []byte {
		digest := sha256.Sum256(bytes.Join(parts, nil))
		return digest[:]
	}
	stretch := func(digest []byte, n int) []byte { return bytes.Repeat(digest, n/len(digest)+1)[:n] }

	alternate := sum(password, salt, password)
	parts := [][]byte{password, salt, stretch(alternate, len(password))}
	for bits := len(password); bits > 0; bits >>= 1 {
		if bits&1 == 1 {
			parts = append(parts, alternate)
		} else {
			parts = append(parts, password)
		}
	}
	digest := sum(parts...)
	p := stretch(sum(bytes.Repeat(password, len(password))), len(password))
	s := stretch(sum(bytes.Repeat(salt, 16+int(digest[0]))), len(salt))
	for round := range rounds {
		first, last := digest, p
		if round%2 == 1 {
			first, last = p, digest
		}
		parts = append(parts[:0], first)
		if round%3 != 0 {
			parts = append(parts, s)
		}
		if round%7 != 0 {
			parts = append(parts, p)
		}
		digest = sum(append(parts, last)...)
	}
	return digest
}

// cryptText encodes a digest as crypt(3) does: shuffled groups of three bytes, each with its low bits first.
func cryptText(digest []byte) []byte {
	const alphabet = "./0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
	var text []byte
	put := func(high, middle, low byte, letters int) {
		for bits := uint(high)<<16 | uint(middle)<<8 | uint(low); letters > 0; bits, letters = bits>>6, letters-1 {
			text = append(text, alphabet[bits&63])
		}
	}
	for group := range 10 {
		at := group * 21
		put(digest[at%30], digest[(at+10)%30], digest[(at+20)%30], 4)
	}
	put(0, digest[31], digest[30], 3)
	return text
}
