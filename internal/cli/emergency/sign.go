package emergency

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/spf13/cobra"

	"andon/api"
	"andon/correction"
	"andon/internal/cli/restrict"
	"andon/internal/cli/term"
	"andon/order"
)

func (c *command) emergencyCmd() *cobra.Command {
	return term.Group("emergency", "Send signed orders directly to gateways, without the control plane",
		c.emergencyKeygenCmd(), c.emergencySignCmd(), c.emergencySendCmd())
}

func (c *command) emergencyKeygenCmd() *cobra.Command {
	var file string
	cmd := &cobra.Command{
		Use: "keygen -f FILE", Short: "Create a key that signs emergency orders", Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			if file == "" {
				return term.Usagef("-f emergency.key", "-f is required: the file for the private key")
			}
			if _, err := os.Lstat(file); err == nil {
				return fmt.Errorf("%s exists already; a key is never overwritten", file)
			}
			s, err := order.LoadOrCreate(file)
			if err != nil {
				return err
			}
			if c.Output == "json" {
				return c.JSON(map[string]string{"file": file, "id": s.Public().ID(), "public": s.Public().String()})
			}
			c.Printf("private key: %s (do not keep it on the machines that it can stop)\n", file)
			c.Printf("public key:  %s\n", s.Public())
			c.Printf("in andon.yaml:\n  gateway:\n    emergency_trust: [%q]\n", s.Public().String())
			return nil
		},
	}
	cmd.Flags().StringVarP(&file, "file", "f", "", "file for the private key (required)")
	return cmd
}

// emergencyFlags are the flags that define an emergency order.
type emergencyFlags struct {
	scope                                     restrict.ScopeFlags
	key, by, valid, file, from                string
	stop, drain, kind, params                 string
	block                                     bool
	disable                                   []string
	reason, public, incident, fallback, lasts string
}

func (c *command) emergencySignCmd() *cobra.Command {
	var e emergencyFlags
	cmd := &cobra.Command{
		Use:   "sign --key FILE --stop L3 --model NAME --reason TEXT -f ORDER",
		Short: "Write a signed emergency order; needs only the key",
		Long: `Write a signed emergency order. This needs only the key: no control plane and no
network. An emergency order can only tighten. Gateways accept it for the time of --valid.
Its correction stays in force for the time of --for, or until it is lifted.`,
		Example: `  andon emergency sign --key emergency.key --stop L3 --model sim-large --reason "out of control" -f order.json
  andon emergency sign --key emergency.key --kind access --params '{"mode":"block"}' --org acme --reason "stolen key" -f order.json`,
		Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error { return c.emergencySign(&e) },
	}
	e.scope.Add(cmd, "key-id") // --key is the key that signs
	f := cmd.Flags()
	f.StringVar(&e.key, "key", "", "file of the private key (required)")
	f.StringVar(&e.by, "by", "", "who signs; recorded in the ledger (default: the id of the key)")
	f.StringVar(&e.valid, "valid", "1h", "how long gateways accept the order, at most 30d")
	f.StringVarP(&e.file, "file", "f", "", "where to write the order (default: stdout)")
	f.StringVar(&e.stop, "stop", "", "level, L1 to L4")
	f.StringVar(&e.drain, "drain", "", "with --stop L2: how long running requests may continue")
	f.BoolVar(&e.block, "block", false, "block what the scope names")
	f.StringSliceVar(&e.disable, "disable", nil, "features to switch off: tools, streaming")
	f.StringVar(&e.kind, "kind", "", "kind of correction, with --params")
	f.StringVar(&e.params, "params", "", "parameters of --kind, as JSON")
	f.StringVar(&e.from, "correction", "", "file with a complete correction as JSON, - for stdin")
	_ = cobra.MarkFlagFilename(f, "correction", "json") // it cannot fail: the flag exists
	term.RequireReason(f, &e.reason, "why")
	f.StringVar(&e.public, "public-reason", "", "why; shown to callers")
	f.StringVar(&e.incident, "incident", "", "incident that it belongs to")
	f.StringVar(&e.fallback, "fallback", "", "model to serve instead, or none")
	f.StringVar(&e.lasts, "for", "", "how long the correction stays in force (default: until lifted)")
	term.MustNotBeEmpty(cmd, "for")
	return cmd
}

func (c *command) emergencySign(e *emergencyFlags) error {
	if e.key == "" {
		return term.Usagef("--key emergency.key", "--key is required: the key that signs")
	}
	one, err := c.emergencyCorrection(e)
	if err != nil {
		return err
	}
	window, err := correction.ParseDuration(e.valid)
	if err != nil {
		return term.Usagef("--valid 1h", "--valid: %v", err)
	}
	if _, err := os.Stat(e.key); err != nil { // LoadOrCreate would create a key that no gateway trusts
		return fmt.Errorf("read key file: %w", err)
	}
	signer, err := order.LoadOrCreate(e.key)
	if err != nil {
		return err
	}
	by := e.by
	if by == "" {
		by = "key " + signer.Public().ID()
	}
	if _, err := order.NewEmergency(by, c.Now(), time.Duration(window), one); err != nil {
		return term.Usagef("", "%v", err)
	}
	if one.NamesPseudonym() || one.Scope.Sessions != nil {
		return term.Usagef("", "an emergency order cannot name a pseudonym or a session, since gateways of every release have to read it: give a user's name, a key or an org")
	}
	if one.ReachedMore { // Validate allows it, since the control plane overwrites it
		return term.Usagef("", "reached_more is set by the control plane; leave it out")
	}
	// The control plane cannot adapt this order for older gateways, and a gateway refuses an order
	// that it cannot read. So it is written in a form that every release can read.
	for f, text := range one.Texts() {
		if *text != "" && !f.InOrders {
			fmt.Fprintf(c.Stderr, "warning: orders do not carry the %s, so the ledger will not have it; to keep it, write it into the reason\n", f.Label)
		}
	}
	meant := one.Does() + ": " + one.Reaches()
	one.Scope.Models, one.Scope.Versions = modelsAndVersions(one.Scope.Models, one.Scope.Versions)
	one.Needs = append(correction.NeedsOf(&one), correction.NeedsVerifiedLists)
	plain, beyond := correction.StandIn(&one, nil)
	one = *plain
	all := []correction.Correction{one}
	if older := one.ForOlder(); older != nil {
		all = append(all, *older)
	}
	em, err := order.NewEmergency(by, c.Now(), time.Duration(window), all...)
	if err != nil {
		return term.Usagef("", "%v", err)
	}
	signed, err := order.Sign(em, signer)
	if err != nil {
		return err
	}
	if e.file == "" || e.file == "-" {
		_, err = fmt.Fprintf(c.Stdout, "%s\n", signed)
		return err
	}
	if err := os.WriteFile(e.file, append(signed, '\n'), 0o644); err != nil {
		return fmt.Errorf("write order: %w", err)
	}
	if c.Output == "json" {
		return c.JSON(map[string]any{"id": em.ID, "file": e.file, "key": signer.Public().ID(), "not_after": em.NotAfter})
	}
	c.Printf("%s  %s\n", em.ID, meant)
	if beyond != nil {
		c.Printf("warning: so that gateways of every release can read it, the order %s\n", strings.Join(beyond, ", and "))
	}
	if one.Kind == correction.Stop && one.Fallback == "" {
		c.Printf("if a gateway has a fallback for the model, callers get the fallback; --fallback none refuses them\n")
	}
	c.Printf("signed by %s, accepted until %s\n", signer.Public().ID(), em.NotAfter.Format(time.RFC3339))
	c.Printf("next, with --to and the admin addresses of gateways that do not run in this folder: %s\n", term.QuoteAll([]string{"emergency", "send", e.file}))
	return nil
}

// modelsAndVersions turns versions into model names, as callers write them: gateways resolve such
// names as in a request, and find the version by any of its names.
func modelsAndVersions(models, versions []string) (names, rest []string) {
	if len(versions) == 0 {
		return models, nil
	}
	for _, v := range versions {
		if strings.Trim(v, "0123456789-") != "" {
			names = append(names, v)
			continue
		}
		for _, m := range models { // a date alone
			names = append(names, m+"-"+v)
		}
	}
	if len(names) == 0 {
		return models, versions
	}
	return names, nil
}

// emergencyCorrection builds the one correction that the flags describe.
func (c *command) emergencyCorrection(e *emergencyFlags) (correction.Correction, error) {
	var one correction.Correction
	if e.from != "" {
		data, err := readInput(e.from, c.Stdin)
		if err != nil {
			return one, err
		}
		return parseCorrection(data)
	}
	p := term.Params{}
	kind := correction.Kind(e.kind)
	if e.params != "" {
		if err := json.Unmarshal([]byte(e.params), &p); err != nil {
			return one, term.Usagef(`--params '{"level":"L3"}'`, "--params is not a JSON object: %v", err)
		}
	}
	ways := 0
	if e.kind != "" {
		ways++
	}
	if e.stop != "" {
		ways, kind = ways+1, correction.Stop
		p["level"] = term.StopLevel(e.stop)
		if e.drain != "" {
			p["drain"] = e.drain
		}
	}
	if e.block {
		ways, kind = ways+1, correction.Access
		p["mode"] = "block"
	}
	if len(e.disable) > 0 {
		ways, kind = ways+1, correction.Capability
		p["disable"] = e.disable
	}
	if ways != 1 {
		return one, term.Usagef("--stop L3, --block, --disable tools, --kind K --params JSON or --correction FILE", "give exactly one of these, not %d", ways)
	}
	scope, except, err := e.scope.Scopes()
	if err != nil {
		return one, err
	}
	if strings.TrimSpace(e.reason) == "" {
		return one, term.Usagef(`--reason "what happened"`, "--reason is required")
	}
	d := term.Draft{Params: p, NewCorrection: api.NewCorrection{Kind: kind, Scope: scope, Except: except, Reason: e.reason, PublicReason: e.public, Incident: e.incident, Fallback: e.fallback}}
	if e.lasts != "" {
		// No control plane computes the end later: the signed order must include it.
		lasts, err := term.Lasting("--for", e.lasts)
		if d.ExpiresAt = c.Now().Add(time.Duration(lasts)).UTC().Truncate(time.Millisecond); err != nil {
			return one, err
		}
	}
	data, err := json.Marshal(d)
	if err != nil {
		return one, fmt.Errorf("write correction: %w", err)
	}
	return parseCorrection(data)
}

// parseCorrection rejects unknown fields, so that a mistake is found now and not when a gateway
// refuses the order in an emergency.
func parseCorrection(data []byte) (correction.Correction, error) {
	one, err := correction.Parse(data)
	if err != nil {
		return one, fieldProblem(err)
	}
	if order.HideSecrets(string(data)) != string(data) { // the order would contain the secret, and only the control plane knows the key's id
		return one, term.Usagef("--key-id k-1; the ids are in: andon keys list", "the order would contain the secret of a caller's key; give the id of the key")
	}
	one.Params.Filter = one.Params.Filter.SingleBlanks()
	return one, nil
}

// fieldProblem converts an error of package correction to a problem that Report can print.
func fieldProblem(err error) error {
	var f *correction.FieldError
	if !errors.As(err, &f) {
		return term.Usagef("", "%v", err)
	}
	return &term.Problem{Status: http.StatusBadRequest, Detail: f.Detail, Field: f.Field, Allowed: f.Allowed}
}
