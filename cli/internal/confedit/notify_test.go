package confedit

import (
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/conf"
)

func TestReceivers(t *testing.T) {
	const bare = "basic: {config_name: notify, user: u, password: p}\nhost_groups: [{name: orders, write: '10.0.0.1:3306'}]\n"
	text := bare
	apply := func(e Edit, want ...conf.Receiver) {
		t.Helper()
		var err error
		if text, err = e(text); err != nil {
			t.Fatal(err)
		}
		c, err := conf.Parse([]byte(text), conf.Options{Dev: true})
		if err != nil || !slices.Equal(c.Notify, want) || strings.Contains(string(conf.ForProxies([]byte(text))), "notify:") {
			t.Fatalf("%v: want %v, hidden from proxies, in\n%s", err, want, text)
		}
	}
	mail, chat := conf.Receiver{Name: "dba", Kind: "mail", Secret: "notify.a"}, conf.Receiver{Name: "no", Kind: "slack", Secret: "notify.b"}
	apply(SetReceiver(mail), mail)
	apply(SetReceiver(chat), mail, chat)
	chat.Kind, chat.Secret = "webhook", "notify.c"
	apply(SetReceiver(chat), mail, chat)
	apply(RemoveReceiver("dba"), chat)
	for _, address := range []string{"https://chat.example.net/s3cret", "${secret:orders.agent}"} {
		_, err := conf.Parse([]byte(strings.Replace(text, "${secret:notify.c}", address, 1)), conf.Options{Dev: true})
		if err == nil || strings.Contains(err.Error(), address) {
			t.Errorf("the address %s: %v", address, err)
		}
	}
	apply(RemoveReceiver("no"))
	if text != bare {
		t.Errorf("left over:\n%s", text)
	}
}
