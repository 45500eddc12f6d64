package packet

import (
	"bytes"
	"encoding/hex"
	"errors"
	"reflect"
	"testing"
)

// testCaps are those of a client that sends everything that a login may carry.
const testCaps = CapLongPassword | CapProtocol41 | CapSecureConn | CapPluginAuth | CapAuthLenenc | CapConnectWithDB | CapConnectAttrs

func TestLenenc(t *testing.T) {
	for _, v := range []uint64{0, 1, 0xfa, 0xfb, 0xff, 1<<16 - 1, 1 << 16, 1<<24 - 1, 1 << 24, 1<<64 - 1} {
		b := AppendLenenc(nil, v)
		got, n, err := ReadLenenc(b)
		if err != nil || got != v || n != len(b) {
			t.Errorf("%d came back as %d, %d of %d bytes, %v", v, got, n, len(b), err)
		}
		for i := range b {
			if _, _, err := ReadLenenc(b[:i]); !errors.Is(err, ErrMalformed) {
				t.Errorf("%d cut to %d bytes: %v, want errMalformed", v, i, err)
			}
		}
	}
	for _, b := range [][]byte{{0xfb}, {0xff}} {
		if _, _, err := ReadLenenc(b); !errors.Is(err, ErrMalformed) {
			t.Errorf("% x: %v, want errMalformed", b, err)
		}
	}
}

func TestNativePassword(t *testing.T) {
	salt, _ := hex.DecodeString("4d5e2b1f0a3c7e11223344556677010203040506")
	good := NativeResponse(salt, "secret")
	tests := []struct {
		name     string
		response []byte
		password string
		want     bool
	}{
		{"right", good, "secret", true},
		{"wrong password", NativeResponse(salt, "Secret"), "secret", false},
		{"other salt", NativeResponse(salt[1:], "secret"), "secret", false},
		{"cut short", good[:19], "secret", false},
		{"empty answer", nil, "secret", false},
		{"no password, no answer", nil, "", true},
		{"no password, an answer", good, "", false},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := VerifyNative(salt, tt.response, tt.password); got != tt.want {
				t.Errorf("verifyNative = %v, want %v", got, tt.want)
			}
		})
	}
	for range 200 {
		salt := NewSalt()
		if len(salt) != saltSize || bytes.ContainsAny(salt, "\x00$") || bytes.ContainsFunc(salt, func(r rune) bool { return r > 0x7f }) {
			t.Fatalf("salt % x has bytes that clients cannot read", salt)
		}
	}
}

func TestGreetingRoundTrip(t *testing.T) {
	want := Greeting{Version: "10.11.0-MariaDB-zero", ConnectionID: 0x81020304, Salt: NewSalt(), Caps: testCaps,
		Collation: 45, Status: StatusAutocommit, Plugin: PluginNative}
	p := AppendGreeting(nil, want)
	got, err := ParseGreeting(p)
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Fatalf("came back as %+v, %v", got, err)
	}
	for i := range len(p) - len(PluginNative) - 1 {
		if _, err := ParseGreeting(p[:i]); err == nil {
			t.Errorf("a greeting cut to %d bytes was accepted", i)
		}
	}
	_, err = ParseGreeting(AppendERR(nil, &Error{Code: CodeConCount, Message: "Too many connections"}))
	var e *Error
	if !errors.As(err, &e) || e.Code != CodeConCount || e.Message != "Too many connections" || e.State != "" {
		t.Errorf("ERR instead of a greeting: %v", err)
	}
}

func TestHandshakeResponseRoundTrip(t *testing.T) {
	attrs := []byte("\x03foo\x03bar")
	tests := []struct {
		name string
		r    HandshakeResponse
	}{
		{"all", HandshakeResponse{Caps: testCaps, MaxPacket: 1 << 24, Collation: 45, User: "app", Auth: NewSalt(),
			Database: "shop", Plugin: PluginNative, Attrs: attrs}},
		{"no lenenc", HandshakeResponse{Caps: testCaps &^ CapAuthLenenc, Collation: 8, User: "app", Auth: NewSalt(),
			Database: "shop", Plugin: "caching_sha2_password", Attrs: attrs}},
		{"bare", HandshakeResponse{Caps: CapProtocol41 | CapSecureConn, User: "u", Auth: []byte{}}},
		{"no secure connection", HandshakeResponse{Caps: CapProtocol41, User: "u", Auth: []byte("x")}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			got, err := ParseHandshakeResponse(AppendHandshakeResponse(nil, tt.r))
			if err != nil || !reflect.DeepEqual(got, tt.r) {
				t.Errorf("came back as %+v, %v\nwant %+v", got, err, tt.r)
			}
		})
	}
	for name, p := range map[string][]byte{
		"empty":        nil,
		"old protocol": AppendHandshakeResponse(nil, HandshakeResponse{Caps: CapSecureConn, User: "u"}),
		"tls request":  AppendHandshakeResponse(nil, HandshakeResponse{Caps: CapProtocol41 | CapSSL})[:32],
		"huge name": AppendHandshakeResponse(nil, HandshakeResponse{Caps: CapProtocol41 | CapSecureConn,
			User: string(bytes.Repeat([]byte("x"), maxNameBytes+1))}),
	} {
		if _, err := ParseHandshakeResponse(p); !errors.Is(err, ErrMalformed) {
			t.Errorf("%s: %v, want errMalformed", name, err)
		}
	}
}

func TestErrorPacket(t *testing.T) {
	for _, want := range []*Error{
		{Code: 1290, State: "HY000", Message: "read only"},
		{Code: 1040, Message: "Too many connections"},
		{Code: 1, State: "00000", Message: ""},
	} {
		got, err := ParseERR(AppendERR(nil, want))
		if err != nil || *got != *want {
			t.Errorf("%v came back as %v, %v", want, got, err)
		}
	}
	for _, p := range [][]byte{nil, {HeadERR}, {HeadERR, 1}, {HeadOK, 1, 2, 3}} {
		if _, err := ParseERR(p); !errors.Is(err, ErrMalformed) {
			t.Errorf("% x: %v, want errMalformed", p, err)
		}
	}
}

func FuzzLogin(f *testing.F) {
	f.Add(AppendGreeting(nil, Greeting{Version: "8", Salt: NewSalt(), Caps: testCaps, Plugin: "p"}), uint32(testCaps))
	f.Add(AppendHandshakeResponse(nil, HandshakeResponse{Caps: testCaps, User: "u", Auth: NewSalt(), Database: "d",
		Plugin: PluginNative, Attrs: []byte("\x01a\x01b")}), uint32(testCaps))
	f.Add([]byte("\x11user\x00\x00db\x00\x2d\x00mysql_native_password\x00\x00"), uint32(testCaps))
	f.Add(AppendAuthSwitch(nil, AuthSwitch{PluginNative, NewSalt()}), uint32(0))
	f.Add(AppendERR(nil, &Error{Code: 1, State: "HY000", Message: "m"}), uint32(0))
	f.Fuzz(func(t *testing.T, p []byte, caps uint32) {
		if g, err := ParseGreeting(p); err == nil && len(g.Salt) != saltSize {
			t.Errorf("salt of %d bytes", len(g.Salt))
		}
		if r, err := ParseHandshakeResponse(p); err == nil {
			again, err := ParseHandshakeResponse(AppendHandshakeResponse(nil, r))
			if err != nil || again.User != r.User || again.Database != r.Database || !bytes.Equal(again.Auth, r.Auth) {
				t.Errorf("%+v did not survive being written and read: %+v, %v", r, again, err)
			}
		}
		_, _ = ParseChangeUser(p, caps)
		_, _ = ParseAuthSwitch(p)
	})
}

func FuzzResultPackets(f *testing.F) {
	f.Add(AppendOK(nil, StatusAutocommit))
	f.Add([]byte{HeadEOF, 0, 0, 2, 0})
	f.Add([]byte{HeadEOF, 0, 0, 2, 0, 0, 0})
	f.Add(AppendERR(nil, &Error{Code: 1290, State: "HY000", Message: "m"}))
	f.Add(AppendLenenc(nil, 1<<40))
	f.Add([]byte("\x00\x01\x00\x02\x40\x00\x00\x00\x0b\x01\x06\x05mysql\x02\x011"))
	f.Fuzz(func(t *testing.T, p []byte) {
		_, _ = ParseOK(p)
		_, _ = ParseEOF(p)
		if _, cut, _ := CutChanges(p, TrackState); len(cut) > len(p) {
			t.Errorf("% x grew to % x", p, cut)
		}
		if e, err := ParseERR(p); err == nil && !bytes.Equal(AppendERR(nil, e), p) {
			t.Errorf("% x was written back as % x", p, AppendERR(nil, e))
		}
		if v, n, err := ReadLenenc(p); err == nil {
			if back, _, err := ReadLenenc(AppendLenenc(nil, v)); err != nil || back != v || n > len(p) {
				t.Errorf("% x: %d came back as %d, %v", p, v, back, err)
			}
		}
	})
}

func TestEd25519NonceEndsInZero(t *testing.T) {
	nonce := append(bytes.Repeat([]byte{7}, 31), 0)
	a, err := ParseAuthSwitch(append([]byte("\xfe"+PluginEd25519+"\x00"), nonce...))
	if err != nil || !bytes.Equal(a.Salt, nonce) {
		t.Errorf("nonce % x, %v", a.Salt, err)
	}
}
