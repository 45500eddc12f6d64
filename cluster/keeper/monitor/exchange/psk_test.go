package exchange

import (
	"encoding/binary"
	"fmt"
	"io"
	"slices"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
)

// clientHello is the first record of a TLS 1.2 client with one cipher suite.
func clientHello(suite uint16) []byte {
	body := slices.Concat([]byte{3, 3}, make([]byte, 32), []byte{0, 0, 2}, binary.BigEndian.AppendUint16(nil, suite), []byte{1, 0})
	return slices.Concat([]byte{22, 3, 1, 0, byte(len(body) + 4), 1, 0, 0, byte(len(body))}, body)
}

func TestAPeerWithAPSKIsToldToUseCertificates(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		const pskWithAES, rsaWithAES, certificateRequired = 0x00a8, 0xc02f, 116
		r := newRig(t, Config{})
		for _, c := range []struct {
			suite uint16
			cause string
		}{{pskWithAES, "zero needs certificates"}, {rsaWithAES, "no --zabbix-tls-cert-file"}} {
			conn := r.connect()
			_, err := conn.Write(clientHello(c.suite))
			must(t, err)
			alert := make([]byte, 7)
			_, err = io.ReadFull(conn, alert)
			must(t, err)
			equal(t, alert[6] == certificateRequired, c.suite == pskWithAES)
			_, _ = io.Copy(io.Discard, conn) // the server closes after it has recorded the cause
			contains(t, fmt.Sprint(r.Contacts()), c.cause)
		}
	})
}
