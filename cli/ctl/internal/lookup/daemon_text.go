package lookup

import (
	"bytes"
	"compress/gzip"
	"io"
)

// MaxDaemonText bounds one daemon's metrics, goroutines or log, in bytes.
const MaxDaemonText = 8 << 20

// UnpackDaemonText decompresses a text that a daemon has sent, and cuts it at MaxDaemonText.
func UnpackDaemonText(packed []byte) ([]byte, error) {
	r, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return nil, err
	}
	return io.ReadAll(io.LimitReader(r, MaxDaemonText))
}
