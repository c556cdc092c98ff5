package store_test

import (
	"testing"

	"andon/internal/lib/store"
	"andon/internal/lib/store/storetest"
)

func TestDir(t *testing.T) {
	t.Parallel()
	storetest.Run(t, func(t *testing.T) store.Store { return store.Dir(t.TempDir()) })
}

func TestMemory(t *testing.T) {
	t.Parallel()
	storetest.Run(t, func(*testing.T) store.Store { return new(store.Memory) })
}
