package receiver

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/textproto"
	"syscall"
	"time"

	"github.com/wneessen/go-mail"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/resolve"
)

// Timeout bounds one delivery.
const Timeout = 10 * time.Second

// Failure says why a receiver was not reached. It holds no secret.
type Failure string

// Error implements error.
func (f Failure) Error() string { return string(f) }

// Check refuses a receiver that cannot work.
func Check(r api.Receiver) error {
	if r.CA != "" && !x509.NewCertPool().AppendCertsFromPEM([]byte(r.CA)) {
		return Failure("--ca has no certificate in PEM")
	}
	switch r.Kind {
	case api.ReceiverMail:
		return checkMail(r)
	case api.ReceiverSlack, api.ReceiverWebhook, api.ReceiverPagerDuty, api.ReceiverPing:
		return checkHTTP(r)
	}
	return Failure("the kind must be mail, slack, webhook, pagerduty or ping")
}

// Send delivers a message. A receiver of pings gets a ping in its place. The error is a [Failure].
func Send(ctx context.Context, r api.Receiver, m Message) error {
	_, err := deliver(ctx, r, m)
	return err
}

// Try is Send for an operator's test. It returns the receiver's own words without secrets, and quotes them in a failure.
// Send leaves them out, because every viewer sees its failures.
func Try(ctx context.Context, r api.Receiver, m Message) (answer string, _ error) {
	said, err := deliver(ctx, r, m)
	answer = withoutSecrets(said, r)
	if err != nil && answer != "" {
		return "", Failure(fmt.Sprintf("%v (its answer: %s)", err, answer))
	}
	return answer, err
}

// deliver returns what the receiver said, which may repeat its secrets.
func deliver(ctx context.Context, r api.Receiver, m Message) (said string, _ error) {
	send := sendHTTP
	if r.Kind == api.ReceiverMail {
		send = sendMail
	}
	err := attempt(ctx, r, func(ctx context.Context) (err error) {
		said, err = send(ctx, r, m.Plain())
		return err
	})
	return said, err
}

// Reach connects as Send does, and sends no message.
func Reach(ctx context.Context, r api.Receiver) error {
	return attempt(ctx, r, func(ctx context.Context) error {
		if r.Kind == api.ReceiverMail {
			return submit(ctx, r)
		}
		return reachHTTP(ctx, r)
	})
}

func attempt(ctx context.Context, r api.Receiver, try func(context.Context) error) error {
	if err := Check(r); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	switch err := try(ctx); {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return errSlow
	default:
		return explain(err, r.Kind)
	}
}

// dial returns a connection that ends with ctx. With proves, the caller checks a certificate before it sends a secret.
func dial(ctx context.Context, address string, proves bool) (net.Conn, error) {
	conn, err := resolve.Dialer{Proves: proves, Secret: true}.DialContext(ctx, "tcp", address)
	if err == nil {
		context.AfterFunc(ctx, func() { _ = conn.Close() }) // the attempt has its outcome by then
	}
	return conn, err
}

func tlsConfig(r api.Receiver, host string) *tls.Config {
	config := &tls.Config{ServerName: host, MinVersion: tls.VersionTLS12}
	if r.CA != "" {
		config.RootCAs = x509.NewCertPool()
		config.RootCAs.AppendCertsFromPEM([]byte(r.CA))
	}
	return config
}

const errSlow = Failure("it did not answer in time")

func is[E error](err error) bool {
	_, ok := errors.AsType[E](err)
	return ok
}

// explain words an error by its type, because the libraries' own texts quote addresses.
func explain(err error, kind string) Failure {
	if own, ok := errors.AsType[Failure](err); ok {
		return own
	}
	if refused, ok := errors.AsType[*mail.SendError](err); ok {
		return mailRefusal(refused)
	}
	if reply, ok := errors.AsType[*textproto.Error](err); ok {
		return smtpRefusal(reply.Code, "the session")
	}
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		return Failure(fmt.Sprint("the connection failed: ", errno))
	}
	network, _ := errors.AsType[net.Error](err)
	switch {
	case is[*net.DNSError](err):
		return "its host name does not resolve"
	case is[x509.HostnameError](err):
		return "its certificate is for another host name"
	case is[x509.CertificateInvalidError](err):
		return "its certificate has expired, or is not valid"
	case is[*tls.CertificateVerificationError](err):
		return "its certificate is from an unknown CA: give --ca, or install ca-certificates on the keeper's host"
	case is[tls.RecordHeaderError](err):
		return "it does not speak TLS on that port"
	case network != nil && network.Timeout():
		return errSlow
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return "it closed the connection"
	case kind == api.ReceiverMail:
		return "it offers no usable STARTTLS or login: check the port, --smtp-tls and --smtp-user"
	}
	return "it gave no HTTP answer: check the URL's scheme and port"
}
