package emergency

import (
	"bytes"
	"context"
	"encoding/json/v2"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	apiclient "andon/api/client"
	"andon/internal/cli/term"
	"andon/internal/lib/bounded"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/textfile"
	"andon/internal/lib/words"
	"andon/order"
)

func (c *command) emergencySendCmd() *cobra.Command {
	var to []string
	cmd := &cobra.Command{
		Use: "send ORDER --to http://GATEWAY_ADMIN[,…]", Short: "Send a signed emergency order directly to gateways",
		Long: `Apply an emergency order without the control plane. ORDER is a file from "andon emergency sign", or
- for stdin. Gateways keep enforcing the order after a restart. You can lift it once the control
plane is back and has recorded it in the audit log. A lifted order cannot be used again.
The exit code is 4 if a gateway cannot fully enforce the order, for example in observe mode.

If you cannot reach a gateway's admin address, copy the file to gateway/NAME/drop/stop.json in its
data folder. Within two seconds, the gateway renames it to stop.json.obeyed or stop.json.refused.
A gateway that only observes requests renames it to stop.json.observed.
If a name in the order matches nothing, or the gateway can enforce only part of the order, it also
writes stop.json.warnings. Look for that file before you rely on the order.`,
		Example: "  andon emergency send order.json --to http://10.0.0.5:8081,http://10.0.0.6:8081",
		Args:    term.Exactly(1),
		RunE:    func(cmd *cobra.Command, args []string) error { return c.sendOrderFile(cmd.Context(), args[0], to) },
	}
	cmd.Flags().StringSliceVar(&to, "to", nil, "admin addresses of the gateways, separated by commas")
	return cmd
}

// sendOrderFile sends an order to the gateways at the addresses, or else to the gateway that runs from this folder.
func (c *command) sendOrderFile(ctx context.Context, name string, to []string) error {
	data, err := readInput(name, c.Stdin)
	if err != nil {
		return err
	}
	if err := isEmergency(name, data); err != nil {
		return err
	}
	if len(to) > 0 {
		return c.emergencySend(ctx, data, to)
	}
	local, err := c.Here()
	if err != nil {
		return err
	}
	if local.Admin == "" {
		return term.Usagef("For example, add --to http://127.0.0.1:8081.",
			"--to is required. Pass the admin address of each gateway that should enforce the emergency order.")
	}
	return c.emergencySend(ctx, data, []string{local.Admin})
}

// isEmergency checks, before anything is sent, that data is an emergency order. It does not verify
// the signature: the gateways do.
func isEmergency(name string, data []byte) error {
	var envelope struct {
		Type string `json:"payloadType"`
	}
	err := json.Unmarshal(data, &envelope)
	if term.EndsEarly(err) {
		hint := term.Textf("Copy the file again, or sign a new emergency order: %s", signOrder.With("--help"))
		return term.Usagef(hint, "The emergency order file %s is incomplete.", name)
	}
	if err != nil || envelope.Type != order.TypeEmergency {
		hint := term.Textf("To learn how to sign an emergency order, run: %s", signOrder.With("--help"))
		return term.Usagef(hint, "The file %s is not a signed emergency order.", name)
	}
	return nil
}

// sendResult is the answer of one gateway.
type sendResult struct {
	Gateway     string   `json:"gateway"`
	ID          string   `json:"id,omitempty"`
	Corrections []string `json:"corrections,omitempty"`
	Cut         int64    `json:"cut"`
	TookMS      float64  `json:"took_ms"`
	Kept        bool     `json:"kept"`                     // it survives a restart of that gateway
	Unknown     []string `json:"unknown_models,omitempty"` // names in the order that the gateway does not know
	Instead     []struct {
		Model string `json:"model"`
		By    string `json:"by"`
	} `json:"instead,omitempty"` // callers of Model get an answer from By
	Warnings []string `json:"warnings,omitempty"`
	Gaps     []string `json:"gaps,omitempty"`     // how the gateway departs from the order
	Enforces *bool    `json:"enforces,omitempty"` // false: it refuses no requests at all; nil: it has not answered
	Error    string   `json:"error,omitempty"`
	Code     string   `json:"code,omitempty"` // of the error: bad_signature, malformed, expired, adopted, id_in_use

	status         int
	isWrongAddress bool
}

// emergencySend sends the order to all gateways concurrently, so that one that hangs does not delay
// the others.
func (c *command) emergencySend(ctx context.Context, data []byte, to []string) error {
	pool, err := c.Authorities()
	if err != nil {
		return err
	}
	h := c.SecuredGateway(apiclient.HTTP(), pool)
	results := make([]sendResult, len(to))
	done := make(chan int)
	for i, addr := range to {
		go func() {
			results[i] = post(ctx, h, data, addr)
			done <- i
		}()
	}
	for range to {
		if i := <-done; c.Output != "json" {
			c.printSendResult(&results[i])
		}
	}
	if c.Output == "json" {
		if err := c.JSON(results); err != nil {
			return err
		}
	} else if i := slices.IndexFunc(results, func(r sendResult) bool { return len(r.Corrections) > 0 }); i >= 0 {
		c.Printf("You can lift the emergency order after the control plane has recorded it.\n")
		c.PrintUndo(words.Lift.With(results[i].Corrections...))
	}
	if err := c.reportNotAccepted(results); err != nil {
		return err
	}
	if names := unknownToAll(results); len(names) > 0 {
		return term.Exits(term.ExitFailed, "no gateway serves a model named "+words.Either(names)+", so the emergency order has no effect on that name; any other models in the order are restricted")
	}
	if slices.ContainsFunc(results, func(r sendResult) bool { return len(r.Gaps) > 0 }) {
		return term.Exits(term.ExitPending, "not every gateway can fully enforce the emergency order")
	}
	return nil
}

// unknownToAll returns the models of an order that none of the gateways serves.
func unknownToAll(results []sendResult) (names []string) {
	for i, r := range results {
		if i == 0 {
			names = slices.Clone(r.Unknown)
		}
		names = slices.DeleteFunc(names, func(name string) bool { return !slices.Contains(r.Unknown, name) })
	}
	return names
}

func (c *command) printSendResult(r *sendResult) {
	switch {
	case r.Error != "" && r.status == 0:
		c.Printf("Could not reach the gateway at %s: %s\n", r.Gateway, r.Error)
	case r.isWrongAddress:
		c.Printf("Could not send the order to %s. %s\n", r.Gateway, r.Error)
	case r.Error != "":
		c.Printf("The gateway at %s refused the emergency order: %s\n", r.Gateway, r.Error)
	case r.Enforces != nil && !*r.Enforces:
		c.Printf("The gateway at %s has accepted emergency order %s, but does NOT enforce it. %s\n", r.Gateway, r.ID, term.Prose(strings.Join(r.Gaps, " ")))
	default:
		enforcing := "is enforcing"
		if len(r.Gaps) > 0 {
			enforcing = "is only partly enforcing"
		}
		c.Printf("The gateway at %s %s emergency order %s. It ended %s and responded in %s.\n", r.Gateway, enforcing, r.ID, words.Plural(r.Cut, "running request"), words.Span(time.Duration(r.TookMS*float64(time.Millisecond))))
		for _, gap := range r.Gaps {
			c.Printf("  %s %s\n", term.Warning, term.Prose(gap))
		}
		if len(r.Unknown) > 0 {
			c.Printf("  %s The emergency order has NO EFFECT on %s, because this gateway has no such model, version or alias. Check the spelling.\n",
				term.Warning, strings.Join(r.Unknown, ", "))
		}
		for _, i := range r.Instead {
			c.Printf("  Requests for %s go to the fallback model %s%s. To refuse them instead, sign an emergency order with --fallback none.\n", i.Model, i.By, term.UnlessRefused)
		}
		for _, w := range r.Warnings {
			c.Printf("  %s %s\n", term.Warning, term.Prose(w))
		}
		if !r.Kept {
			c.Printf("  %s The gateway could not save the emergency order to disk, and will lose it at a restart. Repair its disk, and send the order again.\n", term.Warning)
		}
	}
}

// reportNotAccepted says what to do about gateways that did not accept the order, and returns the
// command's error; nil if all accepted it.
func (c *command) reportNotAccepted(results []sendResult) error {
	failed, untrusted, adopted := 0, 0, 0
	for _, r := range results {
		if r.Error != "" {
			failed++
		}
		if r.status == http.StatusForbidden {
			untrusted++
		}
		if r.Code == "adopted" {
			adopted++
		}
	}
	if failed == 0 {
		return nil
	}
	if failed == adopted && failed < len(results) {
		// The control plane can take the order from one gateway, and pass it on before this command reaches the next.
		if c.Output != "json" {
			c.Printf("The control plane has already recorded this order, so %d of %d gateways get it from there. "+
				"To check that they enforce it, run: %s\n", adopted, len(results), term.ShowStatus.With())
		}
		return term.Exits(term.ExitPending, "not every gateway has confirmed the emergency order")
	}
	if c.Output != "json" {
		next := term.Textf("Send the order again, or copy the file to gateway/NAME/drop/stop.json in each gateway's data folder.")
		switch failed {
		case slicesx.Count(results, func(r sendResult) bool { return r.isWrongAddress }):
			next = term.Textf("Send the order to the address in each gateway's setting gateway.admin, which has port 8081 by default.")
		case adopted:
			next = term.Textf("The control plane has already recorded this order, so it cannot be used again. "+
				"Sign a new order, or check whether this one is still active: %s", term.ShowStatus.With())
		case untrusted:
			next = term.Textf("Sign the order with a key that is listed in the gateways' gateway.emergency_trust setting.")
		}
		c.Printf("%d of %d gateways did NOT accept the emergency order. %s\n", failed, len(results), next)
	}
	code := term.ExitFailed
	if untrusted == failed {
		code = term.ExitRefused // they do not trust the key
	}
	return term.Exits(code, fmt.Sprintf("%d of %d gateways did not accept the emergency order", failed, len(results)))
}

func post(ctx context.Context, h *http.Client, data []byte, addr string) sendResult {
	r := sendResult{Gateway: addr}
	if !strings.Contains(addr, "://") {
		addr = "http://" + addr
	}
	ctx, cancel := context.WithTimeout(ctx, 15*time.Second)
	defer cancel()
	begun := time.Now()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, strings.TrimRight(addr, "/")+"/emergency", bytes.NewReader(data))
	if err != nil {
		r.Error = err.Error()
		return r
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := h.Do(req)
	if err != nil {
		r.Error = err.Error()
		return r
	}
	defer resp.Body.Close()
	r.TookMS = float64(time.Since(begun).Microseconds()) / 1000
	r.status = resp.StatusCode
	if resp.StatusCode == http.StatusNotFound || resp.StatusCode == http.StatusUnauthorized { // The admin address sends neither.
		r.Error = "This is not a gateway's admin address, because it responded with status " + resp.Status + "."
		r.isWrongAddress = true
		return r
	}
	if resp.StatusCode/100 != 2 {
		p := apiclient.ReadProblem(resp)
		r.Error, r.Code = p.Error(), p.Code
		return r
	}
	body, err := io.ReadAll(io.LimitReader(resp.Body, 1<<20))
	if err == nil {
		at, took := r.Gateway, r.TookMS // keep the address and the time measured here
		err = json.Unmarshal(body, &r)
		r.Gateway, r.TookMS = at, took
	}
	if err != nil {
		r.Error = "cannot read the gateway's response: " + err.Error()
	}
	return r
}

// maxInputFile is the size of the largest emergency order that a gateway accepts, saved as UTF-16.
const maxInputFile = 2 << 20

// readInput reads a file, or stdin for "-".
func readInput(name string, stdin io.Reader) ([]byte, error) {
	data, err := bounded.ReadInput(name, stdin, maxInputFile)
	if err == nil {
		data, err = textfile.Decode(data)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read the input file for the emergency order: %w", err)
	}
	return data, nil
}
