// Package proxies is "zeroctl proxy": the proxies' states, pools, sessions and statement digests. The console reads
// sessions and digests through it too.
package proxies
