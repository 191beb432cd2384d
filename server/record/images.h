/* A set of images, indexed by kind and key. The set holds a reference to each. */
#ifndef QVT_SERVER_RECORD_IMAGES_H
#define QVT_SERVER_RECORD_IMAGES_H

#include "server/record/image.h"
#include "server/record/table.h"

/* Start from {0}. */
struct images {
    struct table table;
};

void images_deinit(struct images *images);

/* Takes a reference to the image, and replaces any image of the same kind and key. NO_MEMORY. */
QVT_MUST_CHECK qvt_status images_put(struct images *images, struct image *image);

/* Returns a borrowed image, or NULL. */
struct image *images_find(const struct images *images, uint32_t kind, qvt_slice key);
void images_remove(struct images *images, uint32_t kind, qvt_slice key);

/* If the set has another image of the same record and revision, replaces it with this one. History and records then
 * share the memory. */
void images_share(struct images *images, struct image *image);

/* Fills `out` with images.table.count borrowed images. */
void images_list(const struct images *images, struct image **out);

#endif
