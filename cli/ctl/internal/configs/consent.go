package configs

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/literal"
)

// consents is the value of --allow.
type consents []string

func allowFlag(cmd *cobra.Command, allow *consents) {
	cmd.Flags().Var(allow, "allow", "consent to new defaults of these kinds: "+strings.Join(conf.Consents(), ", "))
}

func (c *consents) String() string { return strings.Join(*c, ",") }

func (*consents) Type() string { return "strings" }

func (c *consents) Set(list string) error {
	words, err := literal.List(list)
	if err != nil {
		return err
	}
	for _, word := range words {
		if !slices.Contains(conf.Consents(), word) {
			return fmt.Errorf("want %s", strings.Join(conf.Consents(), " or "))
		}
	}
	*c = append(*c, words...)
	return nil
}
