package audit

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"strconv"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/ops"
	"andon/ledger"
	"andon/order"
)

// Operators sometimes paste a key's secret where its id belongs. In their requests, a known
// secret is therefore replaced by the key's id, and any other by order.HiddenSecret, so
// that no secret is stored, sent to gateways or shown.

func (c *Service) entryRoutes() []core.Route {
	return []core.Route{
		core.HandleRaw(ops.GetTile.Spec, c.getTile),
		core.HandleRaw(ops.GetEntry.Spec, c.getEntry),
		core.HandleRaw(ops.ExportLedger.Spec, c.exportLedger).OrFormat(ops.MayReadIncidents, c.exportOCSF),
	}
}

// KeyOf returns the id of the key with a secret; "" if there is none.
func (c *Service) KeyOf(secret string) string {
	sum := sha256.Sum256([]byte(secret))
	hash := hex.EncodeToString(sum[:])
	return core.Read(c.Core, func(s *state.State) string {
		if k := s.KeyHashes[hash]; k != nil {
			return k.ID
		}
		return ""
	})
}

// unknownSecret returns the error for a secret in the place of a key's id.
func unknownSecret(field string) *api.Problem {
	p := api.BadField(field, "The value looks like an API key secret, but matches no key. Use the key's ID instead.")
	p.Hint = "andon keys list"
	return p
}

// CheckSecrets returns an error for a correction with an unknown secret instead of a key's
// id, since it would affect no caller.
func CheckSecrets(cor *correction.Correction) error {
	check := func(field string, s *correction.Scope) error {
		for i, k := range s.Keys {
			if order.HideSecrets(k) != k || strings.Contains(k, order.HiddenSecret) {
				return unknownSecret(fmt.Sprintf("%s.keys[%d]", field, i))
			}
		}
		if order.HideSecrets(s.When) != s.When || strings.Contains(s.When, order.HiddenSecret) {
			return unknownSecret(field + ".when")
		}
		return nil
	}
	if err := check("scope", &cor.Scope); err != nil {
		return err
	}
	for at, s := range cor.Except.Alternatives() {
		if err := check("except"+at, s); err != nil {
			return err
		}
	}
	return nil
}

// KnownEntries returns an error for list entries that were unknown secrets.
func KnownEntries(entries []string) error {
	for i, e := range entries {
		if strings.Contains(e, order.HiddenSecret) {
			return unknownSecret(fmt.Sprintf("entries[%d]", i))
		}
	}
	return nil
}

const textPlain = "text/plain; charset=utf-8"

func (c *Service) getTile(cl *core.Call) error {
	if strings.HasPrefix(cl.R.PathValue("path"), "entries") { // they contain entry bodies; other tiles only contain hashes
		if err := cl.Op.May(ops.MayReadLedgerEntries.Name); err != nil {
			return err
		}
	}
	data, err := c.Cfg.Log.Tile(cl.R.Context(), "tile/"+cl.R.PathValue("path"))
	return cl.Raw("application/octet-stream", data, err)
}

// getEntry serves two things that a route pattern cannot distinguish: entry N as it is
// hashed, and its proof, N.tlog-proof.
func (c *Service) getEntry(cl *core.Call) error {
	text, proof := strings.CutSuffix(cl.R.PathValue("n"), ".tlog-proof")
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil || strconv.FormatUint(n, 10) != text {
		return api.NewProblem("not_found", "The audit log entry number is not valid. Entries are numbered from 0, as in "+ops.GetEntry.Spec.URL("7")+", or 7.tlog-proof for the proof.")
	}
	if proof {
		data, err := c.Cfg.Log.Proof(cl.R.Context(), n)
		return cl.Raw(textPlain, data, err)
	}
	if err := cl.Op.May(ops.MayReadLedgerEntries.Name); err != nil {
		return err
	}
	if n >= c.Cfg.Log.Size() {
		return api.NewProblem("not_found", "This entry does not exist. The audit log has "+strconv.FormatUint(c.Cfg.Log.Size(), 10)+" entries, numbered from 0.")
	}
	var data []byte
	err = c.Cfg.Log.Read(cl.R.Context(), n, n+1, func(e ledger.Entry) (err error) {
		data, err = e.Encode()
		return err
	})
	return cl.Raw("application/json", data, err)
}

// exportLedger writes the whole ledger.
func (c *Service) exportLedger(cl *core.Call) error {
	if cl.Query().Seq("from") != nil {
		return core.BadQuery("from", "Only an OCSF export can start at a later entry, because a verifiable export needs all entries. Add format=ocsf, or remove from.")
	}
	return c.Stream(cl, "application/x-ndjson", func(w io.Writer) error { return ledger.ExportLog(cl.R.Context(), c.Cfg.Log, w) })
}

func (c *Service) exportOCSF(cl *core.Call) error {
	var from uint64
	if seq := cl.Query().Seq("from"); seq != nil {
		from = *seq
	}
	return c.Stream(cl, "application/x-ndjson", func(w io.Writer) error { return c.ExportFor(cl.Op).WriteOCSF(cl.R.Context(), w, from) })
}

// RekeyedFrom returns the statements by which the ledger's key was replaced, starting with
// the replacement of key.
func (c *Service) RekeyedFrom(key string) (statements [][]byte) {
	return core.Read(c.Core, func(s *state.State) (statements [][]byte) {
		all := s.Signing.Rekeyed
		for i := len(all) - 1; i >= 0; i-- {
			if all[i].From == key {
				for _, b := range all[i:] {
					statements = append(statements, b.Statement)
				}
				break
			}
		}
		return statements
	})
}
