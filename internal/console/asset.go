package console

import (
	"crypto/sha256"
	"encoding/hex"
	"io/fs"
)

// assetVersion changes with the embedded files, and is part of their addresses.
var assetVersion = func() string {
	h := sha256.New()
	names, err := fs.Glob(static, "static/*")
	if err != nil {
		panic("console: " + err.Error())
	}
	for _, name := range names {
		data, err := static.ReadFile(name)
		if err != nil {
			panic("console: " + err.Error())
		}
		h.Write(data)
	}
	return hex.EncodeToString(h.Sum(nil)[:6])
}()
