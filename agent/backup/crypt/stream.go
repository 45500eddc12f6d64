package crypt

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"filippo.io/age"

	"github.com/zerokeeper/zero/agent/backup/store"
)

// Suffix ends the name of an encrypted object.
const Suffix = ".age"

// magic begins every encrypted object.
const magic = "age-encryption.org/"

// fileKeyCapture is a recipient that learns an object's own key, and leaves no trace in the object.
type fileKeyCapture struct{ keys *Keys }

func (w fileKeyCapture) Wrap(fileKey []byte) ([]*age.Stanza, error) {
	w.keys.object = age.NewInjectedFileKeyIdentity(bytes.Clone(fileKey))
	return nil, nil
}

func (k *Keys) capturingRecipients() ([]age.Recipient, *Keys) {
	own := &Keys{}
	return append([]age.Recipient{fileKeyCapture{own}}, k.recipients...), own
}

// Encrypt returns plain as one encrypted object, or unchanged if k has no recipients.
// own reads that object and no other, so that the writer can read it back.
func (k *Keys) Encrypt(plain io.Reader) (object io.Reader, own *Keys, err error) {
	if k.Recipients() == "" {
		return plain, nil, nil
	}
	recipients, own := k.capturingRecipients()
	object, err = age.EncryptReader(plain, recipients...)
	return object, own, err
}

// EncryptTo is Encrypt for a writer. Close completes the object, and leaves w open.
func (k *Keys) EncryptTo(w io.Writer) (plain io.WriteCloser, own *Keys, err error) {
	if k.Recipients() == "" {
		return unclosed{w}, nil, nil
	}
	recipients, own := k.capturingRecipients()
	plain, err = age.Encrypt(w, recipients...)
	return plain, own, err
}

type unclosed struct{ io.Writer }

func (unclosed) Close() error { return nil }

// Decrypt returns the content of an encrypted object. If no identity fits the object's header, the error wraps ErrNoKey.
func (k *Keys) Decrypt(object io.Reader) (io.Reader, error) {
	var identities []age.Identity
	if k != nil {
		for _, identity := range k.identities {
			identities = append(identities, identity)
		}
		if k.object != nil {
			identities = append(identities, k.object)
		}
	}
	if len(identities) == 0 {
		return nil, k.missing("it is encrypted")
	}
	plain, err := age.Decrypt(object, identities...)
	if _, unfit := errors.AsType[*age.NoIdentityMatchError](err); unfit {
		return nil, k.missing("it is encrypted to another key")
	}
	return plain, err
}

// Unexpected rewords an error of Decrypt for an object whose manifest Reads has accepted. The key is right then, and the object is not.
func Unexpected(err error) error {
	if errors.Is(err, ErrNoKey) {
		return errors.New("its header does not fit the public keys in its manifest")
	}
	return err
}

// Seal is Encrypt for a small object in memory.
func (k *Keys) Seal(plain []byte) ([]byte, error) {
	object, _, err := k.Encrypt(bytes.NewReader(plain))
	if err != nil {
		return nil, err
	}
	return io.ReadAll(object)
}

// Unseal reverses Seal, and returns plain text unchanged. Its errors wrap ErrNoKey or store.ErrCorrupt.
func (k *Keys) Unseal(object []byte) (plain []byte, err error) {
	if !Encrypted(object) {
		return object, nil
	}
	r, err := k.Decrypt(bytes.NewReader(object))
	if err == nil {
		plain, err = io.ReadAll(r)
	}
	if err != nil && !errors.Is(err, ErrNoKey) {
		return nil, fmt.Errorf("%w: %v", store.ErrCorrupt, err)
	}
	return plain, err
}

// Encrypted tells from an object's first 32 bytes whether it is encrypted.
func Encrypted(start []byte) bool { return bytes.HasPrefix(start, []byte(magic)) }
