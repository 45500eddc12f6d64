package ctl

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/zerokeeper/zero/transport/api"
)

const (
	maxAsked      = 16   // proxies that are asked at once
	maxProxyPages = 2000 // of one proxy
)

// silentProxy is a proxy whose part of an answer is missing.
type silentProxy struct {
	Proxy string `json:"proxy"`
	Error string `json:"error"`
}

// proxyChoice is the flags that choose proxies.
type proxyChoice struct{ cluster, proxy string }

// chosenProxies lists the processes to ask. During a reload a proxy has two, and its name chooses both. An unregistered proxy counts
// only while it is connected.
func (fr fleetReader) chosenProxies(ctx context.Context, c proxyChoice) ([]api.Proxy, error) {
	all, err := fr.proxies(ctx)
	if err != nil {
		return nil, err
	}
	all = slices.DeleteFunc(all, func(p api.Proxy) bool {
		name, _, _ := strings.Cut(p.ID, "~") // a reload lists another process as NAME~ID
		return c.cluster != "" && p.Cluster != c.cluster || c.proxy != "" && p.ID != c.proxy && name != c.proxy ||
			p.Status == api.StatusUnreg && !p.Connected
	})
	if len(all) == 0 {
		return nil, badInput("there is no such proxy: `zeroctl proxy list` shows them")
	}
	return all, nil
}

// pageReader sends one request to the keepers.
type pageReader func(name string, in, out any) error

// askEach runs ask for each proxy, side by side. It returns the complete answers by index, with nil for the others.
func askEach[T any](ctx context.Context, fr fleetReader, proxies []api.Proxy, ask func(key string, read pageReader) (*T, error)) ([]*T, []silentProxy, error) {
	client, err := fr.connect()
	if err != nil {
		return nil, nil, err
	}
	defer fr.progress("asking the proxies")()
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
				ctx, cancel := context.WithTimeout(ctx, fr.timeout)
				defer cancel()
				return client.Read(ctx, name, in, out)
			})
		})
	}
	asking.Wait()
	silent := []silentProxy{}
	for i, err := range errs {
		if err == nil {
			continue
		}
		if code := codeOf(err); code == api.UnknownRequest || code == api.Forbidden || ctx.Err() != nil {
			return nil, nil, err // no proxy is to blame
		}
		answers[i], silent = nil, append(silent, silentProxy{proxies[i].ID, err.Error()})
	}
	return answers, silent, nil
}

// incomplete is the error of an answer that lacks proxies, or nil.
func incomplete(silent []silentProxy) error {
	if len(silent) == 0 {
		return nil
	}
	parts := make([]string, len(silent))
	for i, s := range silent {
		parts[i] = fmt.Sprintf("proxy %s (%s)", s.Proxy, s.Error)
	}
	return unhealthy("the answer lacks %s", strings.Join(parts, ", "))
}

// shortened cuts a statement for a table.
func shortened(statement string, whole bool) string {
	const most = 100
	if r := []rune(statement); !whole && len(r) > most {
		return string(r[:most-1]) + "…"
	}
	return statement
}
