// Package integration has only tests. They test one package of Andon at a time in a running control plane or a whole
// installation, and each file's name begins with its subject.
//
// They share one folder because Go links a test program for each folder. Linking a control plane takes about ten
// seconds, and is repeated after almost every edit.
package integration
