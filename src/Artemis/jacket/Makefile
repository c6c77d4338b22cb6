# Builds libjacket.so and jacket-run: make -C src/Artemis/jacket OUT=directory
# The launcher: every .c in launcher/. The library: every .c here, and in these folders, each of which finds the headers
# of those before it and no others:
#   base     system calls, the arena, /proc, the conversation with the server
#   before   what files were before the program changed them
#   hooks    functions of the C library that hide the jacket, and tell what nobody else does
#   traps    the same for Go and static programs, whose system calls a seccomp filter traps
#   save     a checkpoint
#   restore  a restart
#   group    what process 1 of the namespace does for several processes
# The relocator and the restorer, which the launcher contains: every .c in relocator/ and base/.
ORDER = base before hooks traps save restore group
OUT ?= .
CC = gcc
WARNINGS = -std=gnu11 -Wall -Wextra -Werror
# On the jacket's way no C library may be called: no stack protector (it reads TLS), no memcpy made out of loops.
JACKET_FLAGS = $(WARNINGS) -O2 -fPIC -fvisibility=hidden -fno-stack-protector -fcf-protection=none \
  -fno-tree-loop-distribute-patterns -fno-asynchronous-unwind-tables -fomit-frame-pointer -fno-plt
LAUNCHER_FLAGS = $(WARNINGS) -O2

SOURCES = $(filter-out traps/stub.c,$(wildcard *.c $(ORDER:%=%/*.c)))
LAUNCHER_SOURCES = $(wildcard launcher/*.c)
HEADERS = $(wildcard *.h $(ORDER:%=%/*.h) launcher/*.h relocator/*.h)
OBJECTS = $(SOURCES:%.c=$(OUT)/objects/%.o)
LAUNCHER_OBJECTS = $(LAUNCHER_SOURCES:%.c=$(OUT)/objects/run/%.o)
RELOCATOR_OBJECTS = $(patsubst %.c,$(OUT)/objects/%.o,$(filter-out %/restorer.c,$(wildcard relocator/*.c base/*.c)))

all: $(OUT)/libjacket.so $(OUT)/jacket-run

# A hook that calls another hook must not reach the executable's function of that name, which may be its caller.
$(OUT)/libjacket.so: $(OBJECTS)
	@$(CC) -shared -Wl,-z,now -Wl,-z,relro -Wl,-z,nodelete -Wl,-z,initfirst -Wl,-soname,libjacket.so \
	  -Wl,-z,nopack-relative-relocs -Wl,-Bsymbolic-functions -o $@ $(OBJECTS)

$(OUT)/jacket-run: $(LAUNCHER_OBJECTS)
	@$(CC) -o $@ $(LAUNCHER_OBJECTS)

# Its address is far from all other libraries, so that moving the jacket does not overwrite it.
$(OUT)/objects/relocator.so: $(RELOCATOR_OBJECTS)
	@$(CC) -shared -nostdlib -s -Wl,--gc-sections,-z,defs,-z,now,-z,initfirst,-Ttext-segment=0x5f0000000000 -o $@ $^

$(OUT)/objects/restorer: $(RELOCATOR_OBJECTS) $(OUT)/objects/relocator/restorer.o
	@$(CC) -static -no-pie -nostdlib -s -Wl,--gc-sections,--no-relax,-Ttext-segment=0x5f0000000000 -o $@ $^

$(OUT)/objects/stub: $(OUT)/objects/traps/stub.o
	@$(CC) -pie -nostdlib -s -Wl,-z,max-page-size=4096 -o $@ $^

$(OUT)/objects/run/launcher/relocation.o: $(OUT)/objects/relocator.so $(OUT)/objects/restorer $(OUT)/objects/stub
$(OUT)/objects/run/launcher/relocation.o: LAUNCHER_FLAGS += -Wa,-I$(OUT)/objects

# hooks/interposers.h needs a hook's return address. Two files jump to the program's code, which may unwind past them.
$(filter-out %/handlers.o %/stacks.o,$(filter $(OUT)/objects/hooks/%,$(OBJECTS))): \
  JACKET_FLAGS += -fno-optimize-sibling-calls

# A cancelled thread unwinds through the hooks. Without these tables, the program's destructors would not run.
$(OUT)/objects/hooks/%.o: JACKET_FLAGS += -fasynchronous-unwind-tables

$(OUT)/objects/%.o: %.c $(HEADERS) Makefile
	@mkdir -p $(dir $@)
	@$(CC) $(JACKET_FLAGS) $(call seen_by,$*) -c -o $@ $<

$(OUT)/objects/run/%.o: %.c $(HEADERS) Makefile
	@mkdir -p $(dir $@)
	@$(CC) $(LAUNCHER_FLAGS) -c -o $@ $<

# The folders whose headers a file finds: those of a list up to its own, or all of them.
up_to = $(firstword $(2)) $(if $(filter-out $(1),$(firstword $(2))),$(call up_to,$(1),$(wordlist 2,99,$(2))))
seen_by = -I. $(addprefix -I,$(call up_to,$(firstword $(subst /, ,$(1))),$(ORDER)))

# Whether this machine can build it.
possible:
	@$(CC) -E needs.h > /dev/null

clean:
	rm -rf $(OUT)/objects $(OUT)/libjacket.so $(OUT)/jacket-run

.PHONY: all clean possible
