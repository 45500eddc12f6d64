package localproxy

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"time"
)

const (
	// Path is where a local proxy serves its Status.
	Path = "/local"

	timeout   = 5 * time.Second
	maxStatus = 1 << 20
)

// Status is what a local proxy says of itself.
type Status struct {
	Name      string            `json:"name"`
	Accounts  string            `json:"accounts"`
	Address   string            `json:"address"`
	Socket    string            `json:"socket"`
	Primaries map[string]string `json:"primaries"` // by host group
	Ready     bool              `json:"ready"`
	Trouble   []string          `json:"trouble"`
}

// Ask reads the status from the proxy's HTTP port.
func Ask(ctx context.Context, address string) (s Status, _ error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+Path, nil)
	if err != nil {
		return s, err
	}
	client := http.Client{Timeout: timeout, Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := client.Do(request)
	if err != nil {
		return s, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return s, fmt.Errorf("%s answers %s", request.URL, response.Status)
	}
	err = json.NewDecoder(io.LimitReader(response.Body, maxStatus)).Decode(&s)
	return s, err
}
