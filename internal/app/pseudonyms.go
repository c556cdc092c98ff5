package app

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json/v2"
	"errors"
	"fmt"
	"time"

	"andon/internal/domain/record"
	"andon/internal/gateway"
	"andon/internal/lib/bus"
	"andon/internal/lib/store"
	"andon/order"
)

// The pseudonym key is permanent, because blocks name users by pseudonym, and sealed IDs depend on it. It is derived
// once, from the secret that earlier releases derived it from at each start, and then stored. Only the setting
// gateway.pseudonym_key replaces it.

// pseudonymKeyFile is in the control plane's store, and in the folder of each gateway that has not joined.
const pseudonymKeyFile = "pseudonyms.key"

// keyRequestTime is how long a new gateway waits for the control plane's key.
const keyRequestTime = 3 * time.Second

// readPseudonyms returns the pseudonyms with a stored key, or nil if there is none.
func readPseudonyms(files store.Store) (*record.Pseudonyms, error) {
	key, err := files.Read(pseudonymKeyFile)
	switch {
	case errors.Is(err, store.ErrNotFound):
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("cannot read the pseudonym key: %w", err)
	case len(key) != sha256.Size:
		return nil, fmt.Errorf("the pseudonym key in %s is damaged. Restore the file from a backup, because another key would unblock users",
			store.Locate(files, pseudonymKeyFile))
	}
	return record.PseudonymsOf(key), nil
}

// makePseudonyms sets the installation's pseudonyms, which are also those of a gateway beside the control plane.
func (a *App) makePseudonyms() (err error) {
	configured := a.cfg.Gateway.PseudonymKey
	if configured == "" {
		a.pseudonyms, err = readPseudonyms(a.store)
		if err != nil || a.pseudonyms != nil {
			return err
		}
	}
	trust, err := a.trust()
	secret := cmp.Or(configured, a.cfg.Control.Token)
	if err == nil && secret == "" && a.ca != nil {
		secret, err = a.ca.Derive("pseudonyms")
	}
	if err == nil && secret != "" {
		a.pseudonyms = gateway.Pseudonyms([]byte(secret), trust)
	}
	return err
}

// storePseudonyms keeps the installation's key. Call it before the control plane accepts commands.
func (a *App) storePseudonyms(files store.Store) error {
	if a.pseudonyms == nil {
		return nil
	}
	if err := store.WriteIfChanged(files, pseudonymKeyFile, a.pseudonyms.Key()); err != nil {
		return fmt.Errorf("cannot store the pseudonym key: %w", err)
	}
	return nil
}

// findGatewayPseudonyms returns the pseudonyms of a gateway that has got none from a control plane in its process or
// by joining. With nil, the gateway derives them from its configuration.
func (a *App) findGatewayPseudonyms(ctx context.Context, cfg *gateway.Config, b *bus.Bus) (*record.Pseudonyms, error) {
	switch {
	case cfg.PseudonymKey != "":
		return nil, nil
	case a.parts&Control != 0: // The control plane has not started yet.
		return readPseudonyms(a.store)
	case cfg.SharedSecret == "":
		return nil, nil
	}
	files := store.Dir(cfg.Data)
	pseudonyms, err := readPseudonyms(files)
	if pseudonyms != nil {
		return pseudonyms, nil
	}
	if err != nil {
		a.log.Error("asking the control plane for the pseudonym key again", "error", err)
	}
	pseudonyms = requestPseudonyms(ctx, b, cfg.Name)
	if pseudonyms == nil {
		return nil, nil
	}
	if err := files.Write(pseudonymKeyFile, pseudonyms.Key()); err != nil {
		a.log.Error("cannot store the pseudonym key, so the gateway asks for it again at its next start", "error", err)
	}
	return pseudonyms, nil
}

// requestPseudonyms asks the control plane for the installation's key. It returns nil if it gets none.
func requestPseudonyms(ctx context.Context, b *bus.Bus, name string) *record.Pseudonyms {
	ctx, cancel := context.WithTimeout(ctx, keyRequestTime)
	defer cancel()
	question, _ := json.Marshal(order.TraitTermsAsk{Gateway: name, WantsPseudonymKey: true}) // It has only plain values.
	data, err := b.Request(ctx, order.SubjectTraitTerms, question)
	var answer order.TraitTerms
	if err != nil || json.Unmarshal(data, &answer) != nil || len(answer.PseudonymKey) != sha256.Size {
		return nil
	}
	return record.PseudonymsOf(answer.PseudonymKey)
}
