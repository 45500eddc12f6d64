package login

import (
	"bytes"
	"testing"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

func FuzzWelcome(f *testing.F) {
	f.Add(backend.Welcome{Warnings: 1, Changes: []byte("\x01\x05\x04shop")}.Payload(packet.StatusAutocommit, "proof"))
	f.Add([]byte("\x0c_client_name\x07pymysql"))
	f.Add([]byte{0, 0, 0, 0, 0x40, 0, 0, 0xfe, 1})
	f.Fuzz(func(t *testing.T, p []byte) {
		if name := clientName(p); !bytes.Contains(p, []byte(name)) {
			t.Errorf("the name %q is not in the attributes", name)
		}
		w, err := backend.WelcomeOf(p)
		if err != nil {
			return
		}
		if again, err := backend.WelcomeOf(w.Payload(0, "text")); err != nil || again.Warnings != w.Warnings || !bytes.Equal(again.Changes, w.Changes) {
			t.Errorf("%+v comes back as %+v, %v", w, again, err)
		}
	})
}
