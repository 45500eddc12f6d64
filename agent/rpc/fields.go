package rpc

import (
	"net"
	"regexp"
	"strconv"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/timestamppb"
)

var hostName = regexp.MustCompile(`^[A-Za-z0-9_.-]{1,253}$`)

// address joins a request's fields NAME_host and NAME_port. A wrong host is not quoted, because a URL may hold a password.
func address(name, host string, port int32) (string, error) {
	host = strings.Trim(host, "[]")
	switch {
	case !hostName.MatchString(host) && net.ParseIP(host) == nil:
		return "", status.Errorf(codes.InvalidArgument, "%s_host: want a host name or an IP address, without scheme and port", name)
	case port < 1 || port > 65535:
		return "", status.Errorf(codes.InvalidArgument, "%s_port %d: want 1 to 65535", name, port)
	}
	return net.JoinHostPort(host, strconv.Itoa(int(port))), nil
}

// text makes a path or a program's output fit a string field, which must be UTF-8.
func text(s string) string { return strings.ToValidUTF8(s, "?") }

func timestamp(t time.Time) *timestamppb.Timestamp {
	if t.IsZero() {
		return nil
	}
	return timestamppb.New(t)
}
