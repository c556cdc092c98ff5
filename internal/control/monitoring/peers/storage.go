package peers

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/records/retention"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/advisory"
	"andon/internal/lib/blob"
	"andon/internal/lib/store"
	"andon/internal/ops"
	"andon/ledger"
)

const (
	keyFile        = "peer.key"
	maxStoredBytes = 4 << 30
)

// storage is what the service keeps in the control plane's store.
type storage struct {
	key   ed25519.PrivateKey
	files *blob.Store
}

// Open creates the installation's key at its first start, so that every backup has it. A failure does not keep the
// control plane from starting, and each later use tries again.
func (c *Service) Open() {
	if _, err := c.openStorage(); err != nil && c.Cfg.Store != nil {
		c.Log.Warn("cannot exchange bundles with peers", "error", err)
	}
}

func (c *Service) openStorage() (*storage, error) {
	c.opening.Lock()
	defer c.opening.Unlock()
	if c.storage != nil {
		return c.storage, nil
	}
	if c.Cfg.Store == nil {
		return nil, api.NewProblem("not_found", "Peers are unavailable, because the control plane has no data folder.")
	}
	key, keyErr := loadKey(c.Cfg.Store)
	files, filesErr := blob.Open(store.Sub(c.Cfg.Store, "peers/bundles"), blob.Bounds{One: ops.DefaultMaxBody, All: maxStoredBytes})
	if err := errors.Join(keyErr, filesErr); err != nil {
		return nil, api.NewProblem("unavailable", "Andon cannot open its files for peers: "+err.Error()+".")
	}
	c.storage = &storage{key, files}
	return c.storage, nil
}

// loadKey reads the signing key. It creates one only if the file is known to be missing.
func loadKey(files store.Store) (ed25519.PrivateKey, error) {
	text, err := store.ReadPrivate(files, keyFile)
	if errors.Is(err, store.ErrNotFound) {
		_, fresh, _ := ed25519.GenerateKey(nil) // Neither call can fail.
		der, _ := x509.MarshalPKCS8PrivateKey(fresh)
		text, err = store.ReadOrCreate(files, keyFile, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}))
	}
	if err != nil {
		return nil, err
	}
	if block, _ := pem.Decode(text); block != nil {
		parsed, _ := x509.ParsePKCS8PrivateKey(block.Bytes)
		if key, ok := parsed.(ed25519.PrivateKey); ok {
			return key, nil
		}
	}
	return nil, fmt.Errorf("%s is not an Ed25519 private key, so restore it from a backup", store.Locate(files, keyFile))
}

func newCipher(secret string) cipher.AEAD {
	key := sha256.Sum256([]byte(secret))
	block, _ := aes.NewCipher(key[:]) // Neither call can fail with a key of this size.
	aead, _ := cipher.NewGCMWithRandomNonce(block)
	return aead
}

// newFile is a stored file whose key is not in the ledger yet.
type newFile struct {
	advisory.File
	sealedKey []byte
}

func (f newFile) draftEntry() core.Draft {
	return core.Draft{Kind: advisory.TypeStored, Body: core.Private{Body: f.File, Values: map[string][]byte{f.Key: f.sealedKey}}}
}

// writeFile encrypts and stores the contents of a bundle.
func (c *Service) writeFile(data []byte) (f newFile, err error) {
	st, err := c.openStorage()
	if err != nil {
		return f, err
	}
	if free, known := c.FreeSpace(); known && free < core.LowDiskSpace {
		return f, api.NewProblem("unavailable", "The bundle was not stored, because the control plane's disk is nearly full. Free some space and try again.")
	}
	secret := rand.Text()
	f.Key, f.sealedKey = ledger.Commit([]byte(secret))
	f.SHA256, err = st.files.Put(newCipher(secret).Seal(nil, nil, data, nil))
	if errors.Is(err, blob.ErrFull) {
		err = api.NewProblem("unavailable", "The bundle was not stored, because all bundles together have reached the limit of 4 GiB. Shorten the plan's retention period for incidents.")
	}
	return f, err
}

var errErased = errors.New("the contents of the bundle were erased or lost")

// explainErased turns errErased into a problem for the API.
func explainErased(err error) error {
	if errors.Is(err, errErased) {
		return api.NewProblem("not_found", "The contents of this bundle were erased or lost. Only its title is still stored.")
	}
	return err
}

func (c *Service) readFile(ctx context.Context, f advisory.File) ([]byte, error) {
	st, err := c.openStorage()
	if err != nil {
		return nil, err
	}
	secret, erased, err := c.Personal(ctx, f.Key)
	if err != nil {
		return nil, err
	}
	data, err := st.files.Get(f.SHA256)
	if erased || blob.IsLost(err) {
		return nil, errErased
	} else if err != nil {
		return nil, err
	}
	return newCipher(secret).Open(nil, nil, data, nil)
}

// sweepFiles removes the files whose keys were erased, or never reached the ledger.
func (c *Service) sweepFiles(context.Context) {
	st, err := c.openStorage()
	if err != nil || st.files.Used() == 0 {
		return
	}
	readable := map[string]bool{}
	c.View(func(s *state.State) {
		for _, f := range s.Bundles.Files {
			readable[f.SHA256] = len(retention.Left(s, f.Key)) > 0
		}
	})
	_, err = st.files.Sweep(c.EarliestNow().Add(-time.Hour), func(digest string) bool { return readable[digest] })
	c.logFault("cannot remove the files of erased bundles and will retry", err)
}
