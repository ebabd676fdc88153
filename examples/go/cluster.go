// Package orders shows a test that brings its own Kafka cluster: no container, and no Java.
package orders

// #cgo pkg-config: ottla
// #include <ottla/ottla.h>
// #include <stdlib.h>
import "C"

import (
	"testing"
	"unsafe"
)

// StartCluster runs a cluster until the test ends, and returns its address. Settings have Kafka's names.
func StartCluster(t testing.TB, settings map[string]string) string {
	t.Helper()
	check := func(failure *C.ottla_error) {
		t.Helper()
		if failure != nil {
			defer C.ottla_error_destroy(failure)
			t.Fatal(C.GoString(C.ottla_error_message(failure)))
		}
	}
	options := C.ottla_options_create()
	defer C.ottla_options_destroy(options)
	for name, value := range settings {
		cName, cValue := C.CString(name), C.CString(value)
		defer C.free(unsafe.Pointer(cName))
		defer C.free(unsafe.Pointer(cValue))
		check(C.ottla_options_set(options, cName, cValue))
	}
	var cluster *C.ottla_cluster
	check(C.ottla_cluster_open(options, &cluster))
	t.Cleanup(func() { C.ottla_cluster_destroy(cluster) })
	var servers *C.char
	check(C.ottla_cluster_bootstrap_servers(cluster, &servers))
	return C.GoString(servers)
}
