package crypt

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"filippo.io/age"
)

// ErrNoKey means that no identity at hand reads an object. It says nothing about the object's health.
var ErrNoKey = errors.New("the private key is missing")

// None is the list of recipients that asks for plain text, even in an archive that has been encrypted.
const None = "none"

const (
	maxRecipients = 16 // each one adds to every object and manifest
	secretPrefix  = "AGE-SECRET-KEY-"
)

// Recipients names the public keys of an object, sorted and separated by spaces. It is empty for plain text.
type Recipients string

// Keys holds the recipients for writing and the identities for reading. The nil Keys has neither.
// Keys is safe for concurrent use, and prints no secret.
type Keys struct {
	recipients []age.Recipient
	names      Recipients
	plain      bool // the recipients were None

	identities map[string]*age.X25519Identity // by recipient
	object     age.Identity                   // reads one object that this process has written

	notices *notices
}

// New parses public keys. The list may be empty, or None alone. An error repeats no private key.
func New(recipients []string) (*Keys, error) {
	k := &Keys{notices: &notices{}}
	if k.plain = slices.Equal(recipients, []string{None}); k.plain {
		return k, nil
	}
	if len(recipients) > maxRecipients {
		return nil, fmt.Errorf("want at most %d public keys", maxRecipients)
	}
	parsed := map[string]age.Recipient{}
	for i, text := range recipients {
		if strings.Contains(strings.ToUpper(text), secretPrefix) {
			return nil, fmt.Errorf("key %d is a private key: give its public key, which begins with age1", i+1)
		}
		//lint:ignore SA1019 Existing fleets have X25519 keys.
		r, err := age.ParseX25519Recipient(strings.TrimSpace(text))
		if err == nil {
			_, err = r.Wrap(make([]byte, 16)) // refuses a point of low order
		}
		if err != nil {
			return nil, fmt.Errorf("key %d is not a public key of `zeroctl backup keygen` or age-keygen: want age1 and 58 more characters", i+1)
		}
		parsed[r.String()] = r
	}
	k.recipients = slices.Collect(maps.Values(parsed))
	k.names = Recipients(strings.Join(slices.Sorted(maps.Keys(parsed)), " "))
	return k, nil
}

// With returns a copy that also has the identities of a key file, or of the text from Identities.
// An error repeats nothing of the text.
func (k *Keys) With(keyFile string) (*Keys, error) {
	with := &Keys{identities: map[string]*age.X25519Identity{}}
	if k != nil {
		with.recipients, with.names, with.plain, with.notices = k.recipients, k.names, k.plain, k.notices
		maps.Copy(with.identities, k.identities)
	}
	found := false
	for line := range strings.Lines(keyFile) {
		line, _, _ = strings.Cut(line, "#")
		for word := range strings.FieldsSeq(line) {
			identity, err := age.ParseX25519Identity(word)
			if err != nil {
				return nil, fmt.Errorf("want private keys of `zeroctl backup keygen` or age-keygen, without a passphrase: %s1 and 58 more characters", secretPrefix)
			}
			with.identities[identity.Recipient().String()], found = identity, true
		}
	}
	if !found {
		return nil, errors.New("the key file has no private key")
	}
	return with, nil
}

// Generate makes a key pair. keyFile is the text that With and the program age read.
func Generate() (keyFile, recipient string, err error) {
	//lint:ignore SA1019 Released agents and Debian's age read only X25519 keys.
	identity, err := age.GenerateX25519Identity()
	if err != nil {
		return "", "", err
	}
	recipient = identity.Recipient().String()
	return fmt.Sprintf("# public key: %s\n%s\n", recipient, identity), recipient, nil
}

// Recipients returns the public keys to which k encrypts.
func (k *Keys) Recipients() Recipients {
	if k == nil {
		return ""
	}
	return k.names
}

// Chosen reports whether the operator has given recipients, or None.
func (k *Keys) Chosen() bool { return k != nil && (k.plain || k.names != "") }

// Public returns the public keys that belong to the identities, sorted.
func (k *Keys) Public() []string { return slices.Sorted(maps.Keys(k.identities)) }

// Identities returns the private keys as one line, for another program's With. The text is a secret.
func (k *Keys) Identities() string {
	if k == nil {
		return ""
	}
	var words []string
	for _, name := range slices.Sorted(maps.Keys(k.identities)) {
		words = append(words, k.identities[name].String())
	}
	return strings.Join(words, " ")
}

// Reads returns nil if k reads what was encrypted to the recipients. Otherwise the error wraps ErrNoKey.
func (k *Keys) Reads(to Recipients) error {
	if to == "" || k != nil && k.object != nil {
		return nil
	}
	for name := range strings.FieldsSeq(string(to)) {
		if k != nil && k.identities[name] != nil {
			return nil
		}
	}
	return k.missing("it is encrypted to " + strings.ReplaceAll(string(to), " ", " and "))
}

func (k *Keys) missing(fact string) error {
	if k == nil || len(k.identities) == 0 {
		return fmt.Errorf("%w: %s; give the key with --identity-ref, or to an agent with --backup-identity-ref", ErrNoKey, fact)
	}
	return fmt.Errorf("%w: %s, and the given key belongs to %s", ErrNoKey, fact, strings.Join(slices.Sorted(maps.Keys(k.identities)), " and "))
}

// Format prints only public keys, whatever the verb.
func (k *Keys) Format(f fmt.State, _ rune) { fmt.Fprintf(f, "keys(%s)", k.Recipients()) }
