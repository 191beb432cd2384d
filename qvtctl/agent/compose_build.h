/* Names the build of a Compose container. The agent and `qvtctl release compose` must find the same name. */
#ifndef QVT_QVTCTL_AGENT_COMPOSE_BUILD_H
#define QVT_QVTCTL_AGENT_COMPOSE_BUILD_H

enum { COMPOSE_BUILD_SIZE = 13 };

/* Writes 12 hex digits and a NUL. image_id is "sha256:...", which Docker calls ImageID in a list and Image in
 * `docker inspect`. config_hash is the container's label com.docker.compose.config-hash. */
void compose_build_name(char out[COMPOSE_BUILD_SIZE], const char *image_id, const char *config_hash);

#endif
