package emergency

import (
	"encoding/json/v2"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/correction"
	"andon/internal/cli/restrict"
	"andon/internal/cli/term"
	"andon/internal/domain/execution/newparams"
	"andon/internal/lib/words"
	"andon/order"
)

func (c *command) emergencyCmd() *cobra.Command {
	cmd := term.Group("emergency", "Restrict traffic at the gateways when the control plane is down",
		c.emergencyKeygenCmd(), c.emergencySignCmd(), c.emergencySendCmd())
	term.MarkOffline(cmd)
	return cmd
}

func (c *command) emergencyKeygenCmd() *cobra.Command {
	var file string
	cmd := &cobra.Command{
		Use: "keygen -f FILE", Short: "Create a key that signs emergency orders", Args: cobra.NoArgs,
		Long: `Create the signing key that lets you restrict traffic while the control plane is down. Store it
where on-call staff can reach it without Andon. Add the public key to gateway.emergency_trust on the
control plane and on every gateway. Gateways that use a join token get it from the control plane.`,
		Example: "  andon emergency keygen -f emergency.key",
		RunE:    func(*cobra.Command, []string) error { return c.createSigningKey(file) },
	}
	cmd.Flags().StringVarP(&file, "file", "f", "", "file for the private key (required)")
	return cmd
}

func (c *command) createSigningKey(file string) error {
	if file == "" {
		return term.Usagef(words.CreateEmergencyKey.With("-f", "emergency.key"), "-f is required. Name the file in which to save the new private key.")
	}
	if _, err := os.Lstat(file); err == nil {
		return fmt.Errorf("the file %s already exists, and Andon never overwrites a key; choose another file name", file)
	}
	signer, err := order.LoadOrCreate(file)
	if err != nil {
		return err
	}
	public := signer.Public()
	if c.Output == "json" {
		return c.JSON(map[string]string{"file": file, "id": public.ID(), "public": public.String()})
	}
	c.Printf("Saved the private key to %s. Do not keep it on the machines that it can stop.\n", file)
	c.Printf("Public key: %s\n", public)
	c.Printf("To trust the key, add this to andon.yaml on the control plane, and on every gateway that has already joined:\n")
	c.Printf("  gateway:\n    emergency_trust: [%q]\n", public.String())
	c.Printf("Then restart them.\n")
	if conf, err := c.Installation("", ""); err == nil && len(conf.Gateway.Upstreams) > 0 { // The configuration is on this machine.
		c.PrintNext(term.CheckConfig.With())
	}
	return nil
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
		Short: "Sign an emergency order that restricts traffic, while offline",
		Long: `Sign an emergency order, which is a file that makes gateways apply a correction without the control
plane. You need only the signing key. An emergency order can add a restriction, but cannot lift one.

Choose one action: --stop, --block, --disable, --kind with --params, or --correction. Name API keys
with --key-id. Deliver the file with "andon emergency send" before --valid runs out. The correction
then stays active until --for runs out or you lift it.`,
		Example: `  andon emergency sign --key emergency.key --stop L3 --model sim-large --reason "out of control" -f order.json
  andon emergency sign --key emergency.key --kind access --params '{"mode":"block"}' --org acme --reason "stolen key" -f order.json
  andon emergency sign --key emergency.key --kind capability --params '{"ready":["sql","git"]}' --all --reason "runaway agents" -f order.json
  andon emergency sign --key emergency.key --kind rate --params '{"metric":"spend","amount":"50","window":"1d"}' --org acme --reason "stolen key" -f order.json`,
		Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error { return c.emergencySign(&e) },
	}
	e.scope.Add(cmd, "key-id") // --key is the key that signs
	f := cmd.Flags()
	f.StringVar(&e.key, "key", "", "file with the private signing key (required)")
	f.StringVar(&e.by, "by", "", "signer's name for the audit log (default: the ID of the signing key)")
	f.StringVar(&e.valid, "valid", "1h", "how long gateways accept the signed file, at most 30d")
	f.StringVarP(&e.file, "file", "f", "", "file to write the emergency order to (default: stdout)")
	f.StringVar(&e.stop, "stop", "", "stop the model at this level, from L1 to L4")
	f.StringVar(&e.drain, "drain", "", "how long running requests may continue after --stop L2")
	f.BoolVar(&e.block, "block", false, "block the callers that the scope flags select")
	f.StringSliceVar(&e.disable, "disable", nil, "features to disable, such as tools or streaming")
	f.StringVar(&e.kind, "kind", "", "kind of correction to apply, such as access; use with --params")
	f.StringVar(&e.params, "params", "", "parameters for the --kind correction, as a JSON object")
	f.StringVar(&e.from, "correction", "", "JSON file with a complete correction, or - for stdin")
	_ = cobra.MarkFlagFilename(f, "correction", "json") // it cannot fail: the flag exists
	term.RequireReason(f, &e.reason, "reason for the emergency order, recorded in the audit log")
	f.StringVar(&e.public, "public-reason", "", "explanation that affected callers see")
	f.StringVar(&e.incident, "incident", "", "ID of the incident that the emergency order belongs to")
	f.StringVar(&e.fallback, "fallback", "", "model that serves the requests instead, or none to refuse them")
	f.StringVar(&e.lasts, "for", "", "how long the correction stays active (default: until lifted)")
	term.MustNotBeEmpty(cmd, "for")
	term.SetCommonFlags(cmd, "key stop block disable model reason for file")
	return cmd
}

func (c *command) emergencySign(e *emergencyFlags) error {
	if e.key == "" {
		return term.Usagef("For example, add --key emergency.key.", "--key is required. Pass the file with the private key that signs emergency orders.")
	}
	one, err := c.emergencyCorrection(e)
	if err != nil {
		return err
	}
	window, err := correction.ParseDuration(e.valid)
	if err != nil {
		return term.Usagef("Use a duration such as --valid 1h.", "--valid is not a valid duration: %v", err)
	}
	if _, err := os.Stat(e.key); err != nil { // LoadOrCreate would create a key that no gateway trusts
		return fmt.Errorf("cannot read the emergency signing key: %w", err)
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
	if one.ReachedMore { // Validate allows it, since the control plane overwrites it
		return term.Usagef("", "Remove the field reached_more from the correction, because only the control plane can set it.")
	}
	if one.Covers != nil {
		return term.Usagef("", "Remove the field covers from the correction, because only the control plane can set it.")
	}
	for f, text := range one.Texts() {
		if *text != "" && !f.InOrders {
			c.Eprintf("%s Emergency orders cannot include the %s, so it will be missing from the audit log. To keep it, add it to the reason.\n",
				term.Warning, f.Label)
		}
	}
	meant := one.Title()
	one.Scope.Models, one.Scope.Versions = modelsAndVersions(one.Scope.Models, one.Scope.Versions)
	em, err := order.NewEmergency(by, c.Now(), time.Duration(window), one)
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
		return fmt.Errorf("cannot write the emergency order file: %w", err)
	}
	if c.Output == "json" {
		return c.JSON(map[string]any{"id": em.ID, "file": e.file, "key": signer.Public().ID(), "not_after": em.NotAfter})
	}
	c.Printf("Signed emergency order %s (%s). It has no effect until you send it.\n", em.ID, meant)
	if one.Kind == correction.Stop && one.Fallback == "" {
		c.Printf("If the stopped model has another model as its fallback, gateways send its requests there. To refuse them instead, sign with --fallback none.\n")
	}
	c.Printf("Gateways that trust signing key %s accept the emergency order until %s.\n", signer.Public().ID(), em.NotAfter.Format(time.RFC3339))
	c.Printf("For gateways that do not run from this folder, add --to with their admin addresses.\n")
	c.PrintNext(sendOrder.With(e.file))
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
			return one, term.Usagef(`For example, use --params '{"level":"L3"}'.`, "--params must be a JSON object: %v", err)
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
		return one, term.Usagef("Use one of --stop L3, --block, --disable tools, --kind KIND --params JSON or --correction FILE.", "An emergency order needs exactly one action, but you specified %d.", ways)
	}
	scope, except, err := e.scope.Scopes()
	if err != nil {
		return one, err
	}
	if strings.TrimSpace(e.reason) == "" {
		return one, term.Usagef(`Add --reason "what happened".`, "--reason is required, so that the audit log can explain the emergency order.")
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
		return one, fmt.Errorf("cannot encode the correction as JSON: %w", err)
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
		return one, term.Usagef(term.Textf("To find the ID for --key-id, run: %s", words.ListKeys.With()),
			"The emergency order would expose the secret of an API key. Use the key's ID, such as k-1, instead.")
	}
	if err := newparams.Complete(&one.Params); err != nil {
		return one, fieldProblem(err)
	}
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
