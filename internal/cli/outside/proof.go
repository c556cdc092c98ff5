package outside

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
	"github.com/spf13/cobra"

	"andon/api"
	"andon/correction"
	"andon/internal/cli/term"
	"andon/internal/domain/execution/legalorder"
	"andon/ledger"
)

func (c *command) proveCmd() *cobra.Command {
	var file string
	cmd := &cobra.Command{
		Use: "prove ID -f FILE", Short: "Write the proof of compliance for the issuer of a legal order", Args: term.Exactly(1),
		Long: `Write the proof of compliance for the issuer of a legal order: the order, its corrections, their
effect on each gateway, the verdicts of the probes, and the proofs that all this is in the ledger.
The ledger records each proof that is made.`,
		Example: "  andon corrections legal-orders prove lo-1 -f lo-1-proof.json",
		RunE: func(cmd *cobra.Command, args []string) error {
			cl, err := c.Client()
			if err != nil {
				return err
			}
			var p api.ComplianceProof
			err = c.Save(file, func(w io.Writer) error { // the file first: a proof that cannot be stored is not made
				if err := cl.Do(cmd.Context(), http.MethodPost, orderPath(args[0])+"/proof", nil, nil, &p); err != nil {
					return err
				}
				return json.MarshalEncode(jsontext.NewEncoder(w, jsontext.WithIndent("  ")), &p)
			})
			if err != nil || file == "" || file == "-" || c.Output == "json" {
				return err
			}
			s, err := legalorder.Read(&p)
			if err != nil {
				return err
			}
			c.printStatement(s)
			c.Printf("the recipient needs the ledger's public key, ledger.pub in the data folder; see: andon corrections legal-orders verify --help\n")
			return nil
		},
	}
	cmd.Flags().StringVarP(&file, "file", "f", "", "where to write it (default: stdout)")
	return cmd
}

func (c *command) verifyCmd() *cobra.Command {
	var key string
	cmd := &cobra.Command{
		Use: "verify FILE --public-key FILE", Short: "Verify a proof of compliance offline, and show what it says", Args: term.Exactly(1),
		Long: `Verify a proof of compliance, and show what it says. It needs no control plane and no network,
only the ledger's public key from a source that you trust. The exit code is 0 if the proof is
authentic, also if it shows shortfalls.`,
		Example: "  andon corrections legal-orders verify lo-1-proof.json --public-key ledger.pub",
		RunE: func(_ *cobra.Command, args []string) error {
			if err := c.Need(&key, "--public-key", "ledger.pub"); err != nil {
				return err
			}
			verifier, err := ledger.ReadVerifier(key)
			if err != nil {
				return term.IfMissing(err, term.WhereKey)
			}
			data, err := os.ReadFile(args[0])
			if err != nil {
				return term.IfMissing(fmt.Errorf("read proof: %w", err), "to write a proof: andon corrections legal-orders prove --help")
			}
			var s *legalorder.Statement
			p, err := api.Read[api.ComplianceProof](data)
			if err == nil {
				if s, err = legalorder.Verify(&p, verifier); err != nil {
					err = fmt.Errorf("%w%s", err, term.KeyAdvice(err))
				}
			}
			switch {
			case c.Output == "json" && err == nil:
				return c.JSON(map[string]any{"sound": true, "statement": s})
			case c.Output == "json":
				if err := c.JSON(map[string]any{"sound": false, "detail": err.Error()}); err != nil {
					return err
				}
			case err == nil:
				c.Printf("sound: %s, each in the ledger that %s has signed\n", term.Entries(uint64(len(s.Entries))), verifier.Name())
				c.printStatement(s)
				return nil
			default:
				c.Printf("NOT SOUND: %v\n", err)
			}
			return term.Exits(term.ExitFailed, err.Error())
		},
	}
	cmd.Flags().StringVar(&key, "public-key", "", "`file` of the ledger's public key (required)")
	return cmd
}

func (c *command) printStatement(s *legalorder.Statement) {
	stamp := func(t time.Time) string { return t.UTC().Format(time.RFC3339) }
	c.Printf("%s  %s, recorded at %s\n", s.Order.ID, legalorder.Title(&s.Order.LegalOrderTerms), stamp(s.RecordedAt))
	if c.printTerms(&s.Order.LegalOrderTerms); s.Text == "" {
		c.row("text", "not in the proof; SHA-256 "+s.Order.Digest)
	} else {
		c.quote(s.Text)
	}
	c.Printf("as of %s:\n", stamp(s.At))
	for i := range s.Measures {
		m := &s.Measures[i]
		c.Printf("%s  %s  %s\n", m.ID, m.State, term.Words(&correction.Correction{Kind: m.Kind, Params: m.Params, Scope: m.Scope, Except: m.Except}))
		c.row("history", strings.Join(m.Changes, "; "))
		if m.Status.Ended() {
			continue
		}
		c.row("affected", term.Plural(m.Calls, "request"))
		for _, p := range m.Effect.Points {
			text := fmt.Sprintf("%s: %s, revision %d", p.Name, p.State, p.Revision)
			if !p.EnforcingAt.IsZero() {
				text += ", confirmed at " + stamp(p.EnforcingAt)
			}
			c.row("gateway", text)
		}
		v := m.Verdicts()
		c.row("probes", v.State)
		for _, p := range v.Points {
			c.row("", p.String())
		}
	}
	if len(s.Shortfalls) == 0 {
		c.Printf("no shortfalls: carried out in time, on every gateway, and confirmed by probes\n")
	}
	for _, text := range s.Shortfalls {
		c.Printf("! %s\n", text)
	}
}
