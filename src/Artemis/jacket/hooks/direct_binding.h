/*
 * Three kinds of lookup find the C library before the jacket: dlsym with its handle (ctypes, P/Invoke), RTLD_NEXT in a
 * library, and a library that is loaded with RTLD_DEEPBIND (PHP's extensions). So in a group with a backup, the C
 * library's own symbol table is pointed at the hooks before the first such lookup.
 */
#ifndef CCR_JACKET_DIRECT_BINDING_H
#define CCR_JACKET_DIRECT_BINDING_H

/* Call it before a dlopen. It runs at the start by itself, if a library could use RTLD_NEXT. */
void redirect_libc_symbols(void);

#endif
