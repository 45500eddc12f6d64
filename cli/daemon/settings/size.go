package settings

import (
	"strconv"

	"github.com/zerokeeper/zero/transport/literal"
)

// Size is a number of bytes, as [literal.Size] reads it: 64MiB, 100MB, 4096.
type Size int64

var sizeUnits = []struct {
	name  string
	bytes int64
}{{"GiB", 1 << 30}, {"MiB", 1 << 20}, {"KiB", 1 << 10}}

// Set implements pflag.Value.
func (s *Size) Set(text string) error {
	n, err := literal.Size(text)
	if err == nil {
		*s = Size(n)
	}
	return err
}

// String is the size in the largest unit that fits exactly.
func (s *Size) String() string {
	for _, u := range sizeUnits {
		if *s != 0 && int64(*s)%u.bytes == 0 {
			return strconv.FormatInt(int64(*s)/u.bytes, 10) + u.name
		}
	}
	return strconv.FormatInt(int64(*s), 10)
}

// Type implements pflag.Value.
func (*Size) Type() string { return "size" }
