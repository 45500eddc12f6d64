package main

import (
	"fmt"
	"net/http"
	"strings"
)

// serveWritable tells a load balancer or a DNS check whether this site takes writes: with 200, or with 503 and the reason.
func serveWritable(mux *http.ServeMux, takesWrites func(group string) error) {
	for _, method := range []string{http.MethodGet, http.MethodOptions} { // GET includes HEAD; OPTIONS is HAProxy's default
		mux.HandleFunc(method+" /writable", func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Cache-Control", "no-store")
			group := r.URL.Query().Get("group")
			if query := r.URL.RawQuery; query != "" && (group == "" || strings.Contains(query, "&")) {
				http.Error(w, "/writable takes one parameter, as in ?group=orders", http.StatusBadRequest)
			} else if err := takesWrites(group); err != nil {
				http.Error(w, err.Error(), http.StatusServiceUnavailable)
			} else {
				fmt.Fprintln(w, "ok")
			}
		})
	}
}
