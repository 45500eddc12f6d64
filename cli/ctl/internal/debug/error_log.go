package debug

import (
	"context"
	"fmt"

	"github.com/zerokeeper/zero/transport/api"
)

// errorLogs stores the end of a server's error log below dir, now and at each crash.
func (c *collector) errorLogs(ctx context.Context, dir, address string) {
	c.ask(ctx, func(ctx context.Context) {
		var answer api.ErrorLogAnswer
		err := c.keepers.Read(ctx, api.ServerErrorLog, api.AgentRef{Address: address}, &answer)
		c.add(dir+"/error-log.txt", logFile("", answer.Log), err)
		for _, crash := range answer.Crashes {
			c.add(dir+"/crash-"+crash.Time.UTC().Format("20060102T150405.000Z")+".txt", logFile("exit: "+crash.Exit+"\n", crash.Log), nil)
		}
	})
}

func logFile(head string, log api.ErrorLog) []byte {
	if log.Problem != "" {
		head += "unreadable: " + log.Problem + "\n"
	}
	text := crashedStatement.ReplaceAllString(log.Text, "${1}"+redacted+"${2}")
	return fmt.Appendf(nil, "%ssource: %s\n\n%s", head, log.Source, text)
}
