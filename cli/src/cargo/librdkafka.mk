# Makes librdkafka follow Cargo's profile, and compiles each configuration of it once for each user.
#
# The build script of `rdkafka-sys` runs `make librdkafka.a`, with `-O2 -g` in every profile. make reads this file first
# when the variable MAKEFILES names it. Cargo does not track that variable, so builds with and without it share their
# artifacts. This file has no effect on any other package.

ifeq ($(CARGO_PKG_NAME) $(origin topology_flags),rdkafka-sys undefined)

# These precede CFLAGS on the command line, so the user's own flags win.
topology_flags = $(if $(filter 0,$(OPT_LEVEL)),-O0) $(if $(filter false,$(DEBUG)),-g0)
%.o: CPPFLAGS += $(topology_flags)
# Every statistics event walks all histograms, which would be a large part of a debug service's CPU time.
topology_histogram_flags = -O2
rdhdrhistogram.o: CPPFLAGS += $(topology_histogram_flags)

topology_sha256 := $(shell command -v sha256sum || { command -v shasum && echo -a 256; })

# Debug information names the directory of its build, so such a library is not shared.
ifeq ($(MAKECMDGOALS) $(DEBUG) $(if $(and $(HOME),$(topology_sha256)),cacheable),librdkafka.a false cacheable)

# librdkafka's own rule now builds `compiled.a`, which leaves `librdkafka.a` to the rule below.
override LIBNAME := compiled

# The key covers what determines the library: its sources, the compiler, the flags, and every macro of its
# configuration and of the headers of libc, OpenSSL, zlib and zstd. Include paths differ between projects, and are left out.
topology_headers = rdkafka_int.h $(if $(WITH_ZLIB),zlib.h) $(if $(WITH_ZSTD),zstd.h) $(if $(WITH_SSL),openssl/ssl.h) \
	$(if $(WITH_CURL),curl/curl.h) $(if $(WITH_SASL_CYRUS),sasl/sasl.h) $(if $(WITH_LZ4_EXT),lz4frame.h)
topology_all_flags = $(CPPFLAGS) $(topology_flags) $(CFLAGS)

# An entry is named KEY/CHECKSUM.a, and the checksum covers the key too. It is verified after the copy, so an entry
# that is damaged, misplaced or replaced meanwhile is never linked. Objects of an earlier run in this directory
# may have other flags, so a new entry is compiled from scratch. A cache that cannot be written is not an error.
librdkafka.a:
	+@set -e; \
	digest() { $(topology_sha256) | cut -c 1-64; }; \
	checksum() { echo "$$key" | cat - "$$1" | digest; }; \
	$(CC) $(topology_all_flags) $(addprefix -include ,$(topology_headers)) -E -dM -x c /dev/null -o macros.txt; \
	words() { for word; do case $$word in -I*) ;; *) printf '%s\n' "$$word" ;; esac; done; }; \
	key=$$({ words $(TARGET) $(AR) $(CC) $(topology_all_flags) $(topology_histogram_flags); $(CC) --version; \
		LC_ALL=C sort macros.txt; cat $(sort $(SRCS) $(wildcard *.h */*.h)); } | digest); \
	case "$$XDG_CACHE_HOME" in /*) cache=$$XDG_CACHE_HOME ;; *) cache=$$HOME/.cache ;; esac; \
	entries=$$cache/topology/librdkafka/$$key; \
	for entry in "$$entries"/*.a; do \
		[ -e "$$entry" ] || continue; \
		if cp "$$entry" cached.a && [ "$$entry" = "$$entries/$$(checksum cached.a).a" ]; then \
			echo "Using $$entry"; mv cached.a $@; exit; \
		fi; \
		echo "Removing $$entry, which is damaged"; rm -f "$$entry" || true; \
	done; \
	rm -f compiled.a $(SRCS:.c=.o); \
	$(MAKE) compiled.a LIBNAME=compiled; \
	partial=; \
	{ mkdir -p "$$entries" && partial=$$(mktemp "$$entries/partial.XXXXXX") && cp compiled.a "$$partial" && \
		mv "$$partial" "$$entries/$$(checksum compiled.a).a"; } || \
		{ rm -f "$$partial"; echo "Cannot write to $$entries"; }; \
	mv compiled.a $@

.PHONY: librdkafka.a

endif
endif
