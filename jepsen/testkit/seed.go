package testkit

import (
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"os"
	"strconv"
	"sync"
)

// DefaultSeed is the seed of a run without ZERO_SEED.
const DefaultSeed = 1

// Seed returns the number from which this program's tests draw. ZERO_SEED=N sets it, and ZERO_SEED=random draws one and prints it.
// Seed panics at any other value, because a run that ignored a typing error would seem to repeat a failure's seed.
func Seed() uint64 { return seed() }

var seed = sync.OnceValue(func() uint64 {
	value := os.Getenv("ZERO_SEED")
	n, err := parseSeed(value)
	if err != nil {
		panic(err)
	}
	if value != "" {
		fmt.Fprintf(os.Stderr, "ZERO_SEED=%d repeats this run's draws\n", n)
	}
	return n
})

func parseSeed(value string) (uint64, error) {
	switch value {
	case "":
		return DefaultSeed, nil
	case "random":
		return DefaultSeed + 1 + rand.Uint64N(1e9), nil
	}
	n, err := strconv.ParseUint(value, 10, 64)
	if err != nil || n == 0 {
		return 0, fmt.Errorf("ZERO_SEED is %q: give a number above 0, or the word random", value)
	}
	return n, nil
}

// Rand returns a generator that depends only on Seed and on name, usually the test's name. A test thus draws the same numbers
// whichever tests run before it. The generator is safe for concurrent use.
func Rand(name string) *rand.Rand {
	h := fnv.New64a()
	h.Write([]byte(name))
	return rand.New(&lockedSource{source: rand.NewPCG(Seed(), h.Sum64())})
}

// RandomBytes returns n bytes that do not compress, and that depend only on Seed, name and n.
func RandomBytes(name string, n int) []byte {
	var key [32]byte
	draw := Rand(fmt.Sprint(name, "/", n))
	for i := range key {
		key[i] = byte(draw.Uint32())
	}
	data := make([]byte, n)
	rand.NewChaCha8(key).Read(data)
	return data
}

type lockedSource struct {
	mu     sync.Mutex
	source rand.Source
}

func (s *lockedSource) Uint64() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.source.Uint64()
}
