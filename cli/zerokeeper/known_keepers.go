package main

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/cluster"
	"github.com/zerokeeper/zero/transport/durable"
	"github.com/zerokeeper/zero/transport/wait"
)

// The setting join lacks the keepers that came later, and one of those may be the one that was recovered. So a member notes
// its group's addresses outside its log, which may be damaged by then, and reset leaves that note for the next start.
const (
	knownFile  = "known-keepers.json"
	formerFile = "former-keepers.json" // from a reset until the keeper is a member again

	knownLook = 2 * time.Second
	maxJoin   = 32 // as package cluster allows
)

type knownKeepers struct {
	Join    []string `json:"join"` // the setting at that time
	Members []string `json:"members"`
}

// withFormerKeepers returns join, and after a reset also the keepers of the former group. An operator who has changed join
// since, or who founds a group, means another one.
func (o *options) withFormerKeepers(log hclog.Logger) []string {
	if o.dev || o.expect != 0 || len(o.join) == 0 {
		return o.join
	}
	var former knownKeepers
	if _, err := durable.ReadJSON(filepath.Join(o.data, formerFile), &former); err != nil {
		log.Warn("the keepers from before the reset are unknown, so only those in join are asked", "error", err)
		return o.join
	}
	if !slices.Equal(former.Join, o.join) {
		return o.join
	}
	all := slices.Clone(o.join)
	for _, address := range former.Members {
		if !slices.Contains(all, address) && len(all) < maxJoin {
			all = append(all, address)
		}
	}
	return all
}

// noteKeepers keeps knownFile up to date until ctx ends. join is the setting.
func noteKeepers(ctx context.Context, dir string, join []string, node *cluster.Node, log hclog.Logger) {
	var noted []string
	for failing := false; wait.Tick(ctx, knownLook); {
		known := knownKeepers{Join: join}
		for _, m := range node.Members() {
			known.Members = append(known.Members, m.Address)
		}
		if slices.Equal(known.Members, noted) || !node.Status().Recorded {
			continue
		}
		err := known.write(dir)
		if err == nil {
			noted = known.Members
		} else if !failing {
			log.Warn("cannot note the keepers' addresses, which this keeper needs after a reset", "error", err)
		}
		failing = err != nil
	}
}

func (k knownKeepers) write(dir string) error {
	if err := durable.WriteJSON(filepath.Join(dir, knownFile), k); err != nil {
		return err
	}
	return unlessMissing(os.Remove(filepath.Join(dir, formerFile)))
}

// keepAddresses makes the note outlast a reset.
func keepAddresses(dir string) error {
	return unlessMissing(os.Rename(filepath.Join(dir, knownFile), filepath.Join(dir, formerFile)))
}

func unlessMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
