package receiver

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	netmail "net/mail"
	"net/textproto"
	"regexp"
	"slices"
	"strconv"

	"github.com/wneessen/go-mail"

	"github.com/zerokeeper/zero/transport/api"
)

// The values of api.Receiver.TLS.
const (
	startTLS    = "starttls"
	implicitTLS = "tls"
	noTLS       = "none"
)

func checkMail(r api.Receiver) error {
	_, badTo := netmail.ParseAddress(r.Address)
	_, badFrom := netmail.ParseAddress(r.From)
	host, port, _ := net.SplitHostPort(r.Server)
	_, badPort := strconv.ParseUint(port, 10, 16)
	switch {
	case badTo != nil:
		return Failure("the address must be one name@domain: add a receiver for each further one")
	case r.From != "" && badFrom != nil:
		return Failure("--from must be name@domain")
	case host == "" || badPort != nil:
		return Failure("--smtp must name the SMTP server as host:port")
	case !slices.Contains([]string{"", startTLS, implicitTLS, noTLS}, r.TLS):
		return Failure("--smtp-tls must be starttls, tls or none")
	case (r.User == "") != (r.Password == ""):
		return Failure("a login needs both --smtp-user and --smtp-password-ref")
	case r.User != "" && r.TLS == noTLS:
		return Failure("a login needs TLS, so that the password is not sent in the clear")
	}
	return nil
}

// encryption never depends on what the server offers, because anybody on the way can change that.
func encryption(r api.Receiver) string {
	host, port, _ := net.SplitHostPort(r.Server)
	local := host == "localhost" || net.ParseIP(host).IsLoopback()
	switch {
	case r.TLS != "":
		return r.TLS
	case port == "465":
		return implicitTLS
	case local && r.User == "" && r.CA == "":
		return noTLS
	}
	return startTLS
}

func sendMail(ctx context.Context, r api.Receiver, m Message) (said string, _ error) {
	msg := mail.NewMsg(mail.WithNoDefaultUserAgent())
	if err := errors.Join(msg.From(cmp.Or(r.From, r.Address)), msg.To(r.Address)); err != nil {
		return "", err
	}
	msg.Subject(m.subject())
	msg.SetGenHeader("Auto-Submitted", "auto-generated")
	msg.SetBodyString(mail.TypeTextPlain, m.body())
	if err := submit(ctx, r, msg); !msg.IsDelivered() {
		return smtpReply(err), err
	}
	return "250 " + msg.ServerResponse(), nil
}

// smtpReply returns the mail server's words in an error, or "".
func smtpReply(err error) string {
	if refused, ok := errors.AsType[*mail.SendError](err); ok && refused.ErrorCode() != 0 {
		return libraryNotes.ReplaceAllString(refused.Error(), "")
	}
	if reply, ok := errors.AsType[*textproto.Error](err); ok {
		return fmt.Sprint(reply.Code, " ", reply.Msg)
	}
	return ""
}

// libraryNotes surround the reply in a mail.SendError, which has no field for it.
var libraryNotes = regexp.MustCompile(`^[^:]*: |, affected .*$`)

// submit logs in, and hands the mails over.
func submit(ctx context.Context, r api.Receiver, mails ...*mail.Msg) error {
	client, err := mailClient(ctx, r)
	if err != nil {
		return err
	}
	if err := client.DialWithContext(ctx); err != nil {
		return err
	}
	defer client.Close() // a failed QUIT takes no mail back
	return client.Send(mails...)
}

func mailRefusal(refused *mail.SendError) Failure {
	switch {
	case refused.ErrorCode() == 0:
		return Failure("the SMTP server broke off the session")
	case refused.Reason == mail.ErrSMTPMailFrom:
		return smtpRefusal(refused.ErrorCode(), "the sender (--from)")
	case refused.Reason == mail.ErrSMTPRcptTo:
		return smtpRefusal(refused.ErrorCode(), "the recipient")
	}
	return smtpRefusal(refused.ErrorCode(), "the email")
}

func mailClient(ctx context.Context, r api.Receiver) (*mail.Client, error) {
	host, _, _ := net.SplitHostPort(r.Server)
	mode, config := encryption(r), tlsConfig(r, host)
	conn, err := dial(ctx, r.Server, mode != noTLS)
	if err != nil {
		return nil, err
	}
	if mode == implicitTLS {
		conn = tls.Client(conn, config)
	}
	connect := func(context.Context, string, string) (net.Conn, error) { return conn, nil }
	policy := mail.NoTLS
	if mode == startTLS {
		policy = mail.TLSMandatory
	}
	options := []mail.Option{mail.WithDialContextFunc(connect), mail.WithTimeout(Timeout), mail.WithTLSConfig(config), mail.WithTLSPolicy(policy)}
	options = append(options, mail.WithHELO(greeting(hostName(ctx), conn.LocalAddr())))
	if r.User != "" {
		options = append(options, mail.WithUsername(r.User), mail.WithPassword(r.Password), mail.WithOpportunisticSMTPAuth(mail.SMTPAuthPlain, mail.SMTPAuthLogin))
	}
	return mail.NewClient(host, options...)
}

func smtpRefusal(code int, what string) Failure {
	switch code {
	case 530:
		what = "a session without STARTTLS or login"
	case 534, 535:
		what = "the login"
	}
	return Failure(fmt.Sprintf("the SMTP server refused %s with code %d", what, code))
}
