/* What the static qvtctl needs to run in any image. Only tools/packaging/static.cmake links this file. */
#include <nss.h>
#include <stdio.h>
#include <stdlib.h>

/* A static glibc still loads the modules that /etc/nsswitch.conf names, and those of another glibc can crash it.
 * Since glibc 2.34, "files" and "dns" are built in. */
__attribute__((constructor)) static void use_built_in_name_services(void)
{
    static const char *const sources[][2] = {
        {"hosts", "files dns"}, {"services", "files"}, {"passwd", "files"}, {"group", "files"}};
    for (size_t i = 0; i < sizeof sources / sizeof sources[0]; i++) {
        if (__nss_configure_lookup(sources[i][0], sources[i][1]) != 0) {
            perror("qvtctl: cannot set up the lookup of names");
            _Exit(EXIT_FAILURE);
        }
    }
}

/* This replaces every function of p11-kit. No flag of qvtctl leads here, because qvt reads keys and certificates
 * itself and gives GnuTLS no URL. */
_Noreturn void refuse_pkcs11(void);

void refuse_pkcs11(void)
{
    fputs("qvtctl: GnuTLS asks for PKCS#11, which the static qvtctl does not have\n", stderr);
    _Exit(EXIT_FAILURE);
}
