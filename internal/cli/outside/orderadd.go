package outside

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"net/http"
	"os"

	"github.com/go-json-experiment/json"
	"github.com/spf13/cobra"

	"andon/api"
	"andon/correction"
	"andon/internal/cli/restrict"
	"andon/internal/cli/term"
	"andon/internal/lib/textfile"
)

// orderFlags are the flags of legal-orders add.
type orderFlags struct {
	api.NewLegalOrder
	scope                                     restrict.ScopeFlags
	textFile, document, deadline, until, kind string
	params                                    string
}

func (c *command) orderAddCmd() *cobra.Command {
	var o orderFlags
	cmd := &cobra.Command{
		Use: "add --issuer NAME --basis LAW --deadline TIME --text TEXT", Short: "Record a legal order; it restricts nothing yet", Args: cobra.NoArgs,
		Long: `Record a legal order, and see what of it can be enforced. The flags for the scope are those of
andon block. Without --kind, the order demands that the callers in its scope are blocked.`,
		Example: `  andon corrections legal-orders create --issuer "Example Authority" --reference 2026/114 --basis "Example Act, section 12" \
    --deadline 48h --model sim-large --country IT --text "The model is not to be offered in Italy."`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := c.completeOrder(&o); err != nil {
				return err
			}
			return term.Send(c.Command, cmd, http.MethodPost, "/legal-orders", &o.NewLegalOrder, func(v *api.LegalOrder) error {
				c.printOrder(v, false)
				return nil
			})
		},
	}
	o.scope.Add(cmd, "key")
	f := cmd.Flags()
	f.StringVar(&o.Issuer, "issuer", "", "the court or authority (required)")
	f.StringVar(&o.Reference, "reference", "", "its file number")
	f.StringVar(&o.Basis, "basis", "", "the law that it relies on (required)")
	f.StringVar(&o.Text, "text", "", "its wording (required, or --text-file)")
	f.StringVar(&o.textFile, "text-file", "", "`file` with its wording, as plain text")
	f.StringVar(&o.document, "document", "", "`file` of the original, such as a PDF; only its SHA-256 is recorded")
	f.StringVar(&o.deadline, "deadline", "", "by when it has to be carried out, such as 48h or 2027-01-15T12:00:00Z (required)")
	f.StringVar(&o.until, "until", "", "when it ends (default: when it is closed)")
	f.StringVar(&o.Cite, "cite", "", "how refusals name it to callers (default: issuer and reference)")
	f.StringArrayVar(&o.Beyond, "beyond", nil, "a demand that no scope can express, such as a user's age; repeatable")
	f.StringVar(&o.kind, "kind", "", "kind of the restriction, as in andon corrections kinds (default: access)")
	f.StringVar(&o.params, "params", "", `its parameters in JSON, such as {"level":"L3"}`)
	return cmd
}

// completeOrder turns the flags into the order.
func (c *command) completeOrder(o *orderFlags) (err error) {
	if o.textFile != "" {
		if o.Text != "" {
			return term.Usagef("one of the two", "--text and --text-file both give the wording")
		}
		data, err := os.ReadFile(o.textFile)
		if err != nil {
			return fmt.Errorf("read --text-file: %w", err)
		}
		if data, err = textfile.Decode(data); err != nil {
			return term.Usagef("--document "+o.textFile+" records a file that is not plain text", "--text-file: %v", err)
		}
		o.Text = string(data)
	}
	for _, need := range []struct {
		value      *string
		flag, says string
	}{{&o.Issuer, "--issuer", "the court or authority"}, {&o.Basis, "--basis", "the law that it relies on"}, {&o.deadline, "--deadline", "48h"}, {&o.Text, "--text", "its wording"}} {
		if err := c.Need(need.value, need.flag, need.says); err != nil {
			return err
		}
	}
	if o.Scope, o.Except, err = o.scope.Scopes(); err != nil {
		return err
	}
	if o.Deadline, err = term.Future("--deadline", o.deadline, c.Now()); err != nil {
		return err
	}
	if o.until != "" {
		if o.Until, err = term.Future("--until", o.until, c.Now()); err != nil {
			return err
		}
	}
	if o.Kind = correction.Kind(o.kind); o.params != "" {
		if err := json.Unmarshal([]byte(o.params), &o.Params, json.RejectUnknownMembers(true)); err != nil {
			return term.Usagef("the parameters of each kind are in: andon corrections kinds", "--params: %v", err)
		}
	}
	if o.document != "" {
		o.Document, err = digestOf(o.document)
	}
	return err
}

func digestOf(name string) (string, error) {
	f, err := os.Open(name)
	if err != nil {
		return "", fmt.Errorf("read --document: %w", err)
	}
	defer f.Close()
	sum := sha256.New()
	if _, err := io.Copy(sum, f); err != nil {
		return "", fmt.Errorf("read --document: %w", err)
	}
	return hex.EncodeToString(sum.Sum(nil)), nil
}
