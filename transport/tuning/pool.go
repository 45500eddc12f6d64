package tuning

import (
	"cmp"
	"fmt"
	"regexp"
	"runtime"

	"github.com/zerokeeper/zero/transport/api"
)

const (
	poolChunk     = "innodb_buffer_pool_chunk_size"
	poolInstances = "innodb_buffer_pool_instances"
	dividedPool   = 1 << 30 // a smaller pool has one instance, whatever the options say
)

// eightInstances matches the releases of MySQL whose default does not depend on the host.
var eightInstances = regexp.MustCompile(`^8\.[0-3]\.`)

// Pool says how MySQL will divide its buffer pool at a start. It rounds the size up, so that each instance has the same number of whole chunks.
type Pool struct {
	Chunk     uint64 `json:"chunk"`     // bytes; 0: the default
	Instances uint64 `json:"instances"` // 0: the server chooses by the size and the processors
}

// PoolOf returns the Pool of a server with this version and these options, by Name.
func PoolOf(version string, options map[string]string) (p Pool) {
	p.Chunk, _ = Number(options[poolChunk])
	p.Instances, _ = Number(options[poolInstances])
	if p.Instances == 0 && eightInstances.MatchString(version) {
		p.Instances = 8
	}
	return p
}

// Resolve is the function Resolve, but lowers a buffer pool that is a share of the memory to a size that the server does not round up.
func (p Pool) Resolve(flavor, name, value string, bytes int64) (string, error) {
	plain, err := Resolve(flavor, name, value, bytes)
	if _, exact := Number(value); err != nil || exact || name != BufferPool || flavor != api.FlavorMySQL {
		return plain, err
	}
	size, _ := Number(plain)
	return fmt.Sprint(p.fit(size, uint64(runtime.NumCPU()))), nil
}

func (p Pool) fit(size, processors uint64) uint64 {
	each := cmp.Or(p.Chunk>>20<<20, chunk)
	for chunks := size / each; chunks > 0; chunks-- {
		instances := cmp.Or(p.Instances, min(chunks/2, processors/4, 64), 1)
		shrunk := chunks < instances // the server then takes smaller chunks
		if chunks*each < dividedPool || shrunk || chunks%instances == 0 {
			return chunks * each
		}
	}
	return size
}

// Resized returns the size that SET GLOBAL of a buffer pool gives the running server, or 0 if it ignores that statement.
func (v Variables) Resized(size uint64) uint64 {
	each, _ := Number(v[poolChunk].Value)
	instances, _ := Number(v[poolInstances].Value)
	switch unit := each * instances; {
	case unit == 0: // MariaDB has no instances
		return size
	case instances > 1 && size < dividedPool:
		return 0
	default:
		return (size + unit - 1) / unit * unit
	}
}
