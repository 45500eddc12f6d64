package terminal

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"

	"go.uber.org/goleak"
	"golang.org/x/sys/unix"
)

// prompted calls itself for each text that a prompt shows.
type prompted func(text string)

func (p prompted) Write(text []byte) (int, error) { p(string(text)); return len(text), nil }

func TestAskSecret(t *testing.T) {
	for keys, want := range map[string]error{"abcx\x7f\r": nil, "abc\x03": io.EOF, "": os.ErrDeadlineExceeded} {
		keyboard, err := os.OpenFile("/dev/ptmx", os.O_RDWR, 0)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { keyboard.Close() })
		fd := int(keyboard.Fd())
		number, err := unix.IoctlGetUint32(fd, unix.TIOCGPTN)
		if err := errors.Join(err, unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0)); err != nil {
			t.Fatal(err)
		}
		echoes := func() bool {
			state, err := unix.IoctlGetTermios(fd, unix.TCGETS)
			return err == nil && state.Lflag&unix.ECHO != 0
		}
		ctx, cancel := context.WithCancel(t.Context())
		secret, err := AskSecret(ctx, fmt.Sprint("/dev/pts/", number), prompted(func(text string) {
			if strings.Contains(text, "a") || echoes() {
				t.Errorf("the terminal shows what is typed: %q", text)
			}
			if keys == "" {
				cancel()
			} else if text == "Code: " {
				fmt.Fprint(keyboard, keys)
			}
		}), "Code: ")
		cancel()
		if !errors.Is(err, want) || err == nil && secret != "abc" || !echoes() {
			t.Errorf("%q gives %q and %v; the terminal echoes again: %t", keys, secret, err, echoes())
		}
	}
}

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }
