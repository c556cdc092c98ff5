package outside

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
	"github.com/spf13/cobra"

	"andon/api"
	"andon/api/client"
	"andon/correction"
	"andon/internal/cli/term"
	"andon/internal/domain/execution/legalorder"
	"andon/internal/lib/bounded"
	"andon/internal/lib/words"
	"andon/ledger"
)

func (c *command) proveCmd() *cobra.Command {
	var file string
	cmd := &cobra.Command{
		Use: "prove ID -f FILE", Short: "Export a proof that you complied with a legal order", Args: term.Exactly(1),
		Long: `Export a proof of compliance that the issuer of a legal order can verify offline. The file contains
the legal order, its corrections, their state on each gateway and the results of probes (test
requests), along with proof that all of this is in the audit log. Each export is also logged.`,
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
			c.Printf("Also give the recipient the audit log's public key, which is ledger.pub in the data folder.\nTo see how they verify the proof: andon corrections legal-orders verify --help\n")
			return nil
		},
	}
	cmd.Flags().StringVarP(&file, "file", "f", "", "file to write the proof to (default: stdout)")
	return cmd
}

func (c *command) verifyCmd() *cobra.Command {
	var key string
	cmd := &cobra.Command{
		Use: "verify FILE --public-key FILE", Short: "Verify a proof of compliance offline and show its contents", Args: term.Exactly(1),
		Long: `Check that a proof of compliance is authentic, and show its contents. You need only the audit log's
public key, from a source that you trust. No control plane or network is required.

The exit code is 0 if the proof is authentic, even if it shows that compliance was incomplete.`,
		Example: "  andon corrections legal-orders verify lo-1-proof.json --public-key ledger.pub",
		RunE: func(_ *cobra.Command, args []string) error {
			if err := c.Need(&key, "--public-key", "ledger.pub"); err != nil {
				return err
			}
			verifier, err := ledger.ReadVerifier(key)
			if err != nil {
				return term.IfMissing(err, term.WhereKey)
			}
			data, err := bounded.ReadFile(args[0], client.MaxAnswer)
			if err != nil {
				return term.IfMissing(fmt.Errorf("cannot read the proof of compliance: %w", err), "To export a proof: andon corrections legal-orders prove --help")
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
				c.Printf("sound: Verified that the proof's %s are in the audit log signed by %s.\n", term.Entries(uint64(len(s.Entries))), verifier.Name())
				c.printStatement(s)
				return nil
			default:
				c.Printf("NOT SOUND: The proof failed verification: %v\n", err)
			}
			return term.Exits(term.ExitFailed, err.Error())
		},
	}
	cmd.Flags().StringVar(&key, "public-key", "", "`file` with the audit log's public key (required)")
	return cmd
}

func (c *command) printStatement(s *legalorder.Statement) {
	stamp := func(t time.Time) string { return t.UTC().Format(time.RFC3339) }
	c.Printf("%s  %s, recorded at %s\n", s.Order.ID, legalorder.Title(&s.Order.LegalOrderTerms), stamp(s.RecordedAt))
	if c.printTerms(&s.Order.LegalOrderTerms); s.Text == "" {
		c.row("Text", "Not included in the proof. Its SHA-256 is "+s.Order.Digest)
	} else {
		c.quote(s.Text)
	}
	c.Printf("Corrections as of %s:\n", stamp(s.At))
	for i := range s.Measures {
		m := &s.Measures[i]
		c.Printf("%s  %s  %s\n", m.ID, m.State, term.Words(&correction.Correction{Kind: m.Kind, Params: m.Params, Scope: m.Scope, Except: m.Except}))
		c.row("History", strings.Join(m.Changes, "; "))
		if m.Status.Ended() {
			continue
		}
		c.row("Affected", words.Plural(m.Calls, "request"))
		for _, p := range m.Effect.Points {
			text := fmt.Sprintf("%s: %s, policy revision %d", p.Name, p.State, p.Revision)
			if !p.EnforcingAt.IsZero() {
				text += ", confirmed at " + stamp(p.EnforcingAt)
			}
			c.row("Gateway", text)
		}
		v := m.Verdicts()
		c.row("Probes", v.State)
		for _, p := range v.Points {
			if slices.ContainsFunc(m.Effect.Points, func(e api.PointEffect) bool { return e.Name == p.Name && e.State == "limited" }) && p.State == "unknown" {
				p.Why = "the gateway is limited" // The shortfalls explain how.
			}
			c.row("", p.String())
		}
	}
	if len(s.Shortfalls) == 0 {
		c.Printf("No shortfalls. The legal order was enforced on time on every gateway, and test requests confirmed it.\n")
	}
	for _, text := range s.Shortfalls {
		c.Printf("! %s\n", text)
	}
}
