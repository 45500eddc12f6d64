package proxies

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/zerokeeper/zero/cli/ctl/internal/connection"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/transport/api"
)

const (
	maxAsked      = 16   // proxies that are asked at once
	maxProxyPages = 2000 // of one proxy
)

// Silent is a proxy whose part of an answer is missing.
type Silent struct {
	Proxy string `json:"proxy"`
	Error string `json:"error"`
}

// Choice is the flags that choose proxies.
type Choice struct{ cluster, proxy string }

// chosenProxies lists the processes to ask. During a reload a proxy has two, and its name chooses both. An unregistered proxy counts
// only while it is connected.
func chosenProxies(ctx context.Context, fr connection.Reader, c Choice) ([]api.Proxy, error) {
	all, err := listProxies(ctx, fr)
	if err != nil {
		return nil, err
	}
	all = slices.DeleteFunc(all, func(p api.Proxy) bool {
		name, _, _ := strings.Cut(p.ID, "~") // a reload lists another process as NAME~ID
		return c.cluster != "" && p.Cluster != c.cluster || c.proxy != "" && p.ID != c.proxy && name != c.proxy ||
			p.Status == api.StatusUnreg && !p.Connected
	})
	if len(all) == 0 {
		return nil, exit.BadInputf("there is no such proxy: `zeroctl proxy list` shows them")
	}
	return all, nil
}

// pageReader sends one request to the keepers.
type pageReader func(name string, in, out any) error

// askEach runs ask for each proxy, side by side. It returns the complete answers by index, with nil for the others.
func askEach[T any](ctx context.Context, fr connection.Reader, proxies []api.Proxy, ask func(key string, read pageReader) (*T, error)) ([]*T, []Silent, error) {
	client, err := fr.Connect()
	if err != nil {
		return nil, nil, err
	}
	defer fr.Progress("asking the proxies")()
	answers, errs, slots := make([]*T, len(proxies)), make([]error, len(proxies)), make(chan struct{}, maxAsked)
	var asking sync.WaitGroup
	for i, p := range proxies {
		slots <- struct{}{}
		asking.Go(func() {
			defer func() { <-slots }()
			pages := 0
			answers[i], errs[i] = ask(p.Cluster+"/"+p.ID, func(name string, in, out any) error {
				if pages++; pages > maxProxyPages {
					return errors.New("its answer does not end")
				}
				ctx, cancel := context.WithTimeout(ctx, fr.Timeout)
				defer cancel()
				return client.Read(ctx, name, in, out)
			})
		})
	}
	asking.Wait()
	silent := []Silent{}
	for i, err := range errs {
		if err == nil {
			continue
		}
		if code := exit.APICode(err); code == api.UnknownRequest || code == api.Forbidden || ctx.Err() != nil {
			return nil, nil, err // no proxy is to blame
		}
		answers[i], silent = nil, append(silent, Silent{proxies[i].ID, err.Error()})
	}
	return answers, silent, nil
}

// incomplete is the error of an answer that lacks proxies, or nil.
func incomplete(silent []Silent) error {
	if len(silent) == 0 {
		return nil
	}
	parts := make([]string, len(silent))
	for i, s := range silent {
		parts[i] = fmt.Sprintf("proxy %s (%s)", s.Proxy, s.Error)
	}
	return exit.Unhealthyf("the answer lacks %s", strings.Join(parts, ", "))
}

// shortened cuts a statement for a table.
func shortened(statement string, whole bool) string {
	const most = 100
	if r := []rune(statement); !whole && len(r) > most {
		return string(r[:most-1]) + "…"
	}
	return statement
}
