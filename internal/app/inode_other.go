//go:build !unix

package app

import "io/fs"

func inode(fs.FileInfo) string { return "" }
