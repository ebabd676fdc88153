/* A C program in strict C11 that uses the library. strict_test.cc calls it. */
#ifndef OTTLA_BINDINGS_TESTS_C_STRICT_H
#define OTTLA_BINDINGS_TESTS_C_STRICT_H

#ifdef __cplusplus
extern "C" {
#endif

/* Returns NULL, or a text that says what was wrong. */
const char* run_cluster_in_c(void);

#ifdef __cplusplus
}
#endif

#endif
